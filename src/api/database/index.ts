/**
 * database: the public classes (Themis, sublevel, transaction, watch) and the ways to open them.
 * Invariants: they use a store through PublicStore only, whichever form it has.
 */
export { attach } from './attach.js';
export type { Unattached } from './attached-store.js';
export { type CommitKeyPart, checkBounds } from './commit-parts.js';
export { CommitPlan } from './commit-plan.js';
export {
  type CheckedOperations,
  type CommitIncrement,
  type CommitKeyOperation,
  type CommitOperation,
  type CommitOptions,
  type CommitResult,
  type CommitTarget,
  commitPart,
  type ModulePart,
  type OperationFor,
} from './commit-types.js';
export { backUpStoppedNode, readStoppedNode, storeOf } from './copied-store.js';
export type { Decoded, Encodings } from './encodings.js';
export type {
  EntryOptions,
  IncrementOptions,
  TransactionOptions,
  UpdateOptions,
  ValueEntry,
} from './entry-methods.js';
export { type LeaseList, type LeaseOptions, listLeases } from './leases.js';
export { open, opened } from './open.js';
export { type MemoryOptions, openMemory } from './open-memory.js';
export {
  putDecoder,
  type SublevelWatchOptions,
  type WatchOptions,
  type WithoutValues,
  watchCheck,
} from './open-watch.js';
export { callInOrder, type KeyedWrite, ofOrderedCall, type WritePlan } from './ordered-call.js';
export type { CompactOptions, CountOptions, RangeOptions } from './range-methods.js';
export { applicationView, ofCluster, RemoteThemis } from './remote-themis.js';
export type { ProgressOptions, RepairOptions } from './repair-methods.js';
export { type RestoreOptions, type RestoreReport, restore, restoreFrom } from './restore.js';
export { listSagas } from './saga-records.js';
export {
  type NestedSublevels,
  reservedSublevel,
  type SublevelMethods,
  type SublevelOf,
} from './sublevel.js';
export {
  entryUsage,
  openFolder,
  Themis,
} from './themis.js';
export {
  changedValue,
  deleteStored,
  readExpiry,
  type Transaction,
  type Transactional,
  type TransactionBatch,
  type TransactionWriteOptions,
  type WriteEncodings,
} from './transaction.js';
export type { SagaList, TransactionList } from './unfinished-work.js';
export type { Change, Commit, Watch } from './watch.js';
