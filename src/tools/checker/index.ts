/**
 * checker: checks histories: linearizability, isolation of transactions, watches, states of keys.
 * Invariants: a verdict depends only on the history; a search that hits a limit never passes.
 */
export { isAbort } from './isolation/abort.js';
export { type Anomaly, anomaly } from './isolation/anomaly.js';
export {
  type CheckedIsolation,
  findAnomalies,
  forbiddenOf,
} from './isolation/check.js';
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
} from './isolation/stored-lists.js';
export type { ListStep, ListSteps, RecordedTransaction } from './isolation/transactions.js';
export { findWatchAnomalies, type WatchedChange } from './isolation/watch-anomalies.js';
export {
  findWrongKeys,
  type KeyChange,
  type KeyEvent,
  type KeyExpiry,
  type KeySighting,
  type KeysRead,
  type NodesClock,
  writtenKeys,
} from './keys/key-reads.js';
export { checkLinearizability } from './linearizability/check.js';
export { type HistoryEvent, mergedOperationsOf } from './linearizability/history.js';
export { HistoryRecorder } from './linearizability/history-recorder.js';
export type { KeyValueInput, KeyValueOutput } from './linearizability/key-value-model.js';
