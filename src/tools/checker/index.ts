/**
 * checker: checks histories: linearizability, isolation of transactions, watches, states of keys.
 * Invariants: a verdict depends only on the history; a search that hits a limit never passes.
 */
export { isAbort } from './isolation/abort.ts';
export { type Anomaly, anomaly } from './isolation/anomaly.ts';
export {
  type CheckedIsolation,
  findAnomalies,
  forbiddenOf,
} from './isolation/check.ts';
export {
  allLists,
  type FoundEntries,
  isMoving,
  keysOf,
  type ListWrite,
  listsOf,
  type PrefixRange,
  rangeOf,
  readOf,
  writesOf,
} from './isolation/stored-lists.ts';
export type { ListStep, ListSteps, RecordedTransaction } from './isolation/transactions.ts';
export { findWatchAnomalies, type WatchedChange } from './isolation/watch-anomalies.ts';
export {
  findWrongKeys,
  type KeyChange,
  type KeyEvent,
  type KeyExpiry,
  type KeySighting,
  type KeysRead,
  type NodesClock,
  writtenKeys,
} from './keys/key-reads.ts';
export { checkLinearizability } from './linearizability/check.ts';
export { type ClientEvent, mergedOperationsOf } from './linearizability/client-history.ts';
export { ClientRecorder } from './linearizability/client-recorder.ts';
export type { KeyValueInput, KeyValueOutput } from './linearizability/key-value-model.ts';
