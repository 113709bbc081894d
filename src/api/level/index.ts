/**
 * level: the interface of Level over a store: options, signals, hooks and iterators.
 * Invariants: a write is validated once, and reaches the store in the order of its call.
 */

export { chainedBatch } from './chained-batch.js';
export { checkedWrite, type EncodedOperation, noFences, withFence } from './checked-write.js';
export { coded } from './coded-errors.js';
export {
  checkHolds,
  expectedVersion,
  type Fencing,
  readFences,
  refuseConditions,
  runOwnTransaction,
  versionConflict,
  type WriteConditions,
  writeUnder,
} from './conditional-writes.js';
export { entryFormOf } from './entry-form.js';
export { guardCalls } from './guarded-calls.js';
export { hookedOperations, type WriteEvents } from './hooked-operations.js';
export { levelManifest } from './level-manifest.js';
export {
  checkedRange,
  checkStreamEncoding,
  openVersion,
  type PutStreamOptions,
  refuseSnapshot,
  type StreamOptions,
} from './level-options.js';
export {
  type AnyLevel,
  bytesOf,
  forParent,
  isObserved,
  type KeyOptions,
  levelIn,
  levelOf,
  optionsOf,
  ownLevel,
  prefixed,
  type Sublevel,
  storedKey,
  storedValue,
} from './levels.js';
export { OptionNames, optionNames, warnOnce } from './near-misses.js';
export { keptKey, ownOptions } from './own-arguments.js';
export { callStore, ReportingLevel } from './reporting-level.js';
export { RunningCalls } from './running-calls.js';
export {
  abortable,
  abortableStream,
  checkSignal,
  onAbort,
  type SignalOptions,
  sendCommit,
} from './signals.js';
export { ThemisSnapshot } from './snapshot.js';
export {
  currentStore,
  expiryClock,
  heldLeases,
  type OpenFlags,
  openedStore,
  runningCalls,
} from './store-level.js';
