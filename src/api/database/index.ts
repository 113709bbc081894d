/**
 * database: the public classes (Themis, sublevel, transaction, watch) and the ways to open them.
 * Invariants: they use a store through PublicStore only, whichever form it has.
 */
export { attach } from './attach.ts';
export type { Unattached } from './attached-store.ts';
export { type CommitKeyPart, checkBounds } from './commit-parts.ts';
export { CommitPlan } from './commit-plan.ts';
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
} from './commit-types.ts';
export { backUpStoppedNode, readStoppedNode, storeOf } from './copied-store.ts';
export type { Decoded, Encodings } from './encodings.ts';
export type {
  EntryOptions,
  IncrementOptions,
  TransactionOptions,
  UpdateOptions,
  ValueEntry,
} from './entry-methods.ts';
export { type LeaseList, type LeaseOptions, listLeases } from './leases.ts';
export { open, opened } from './open.ts';
export { type MemoryOptions, openMemory } from './open-memory.ts';
export {
  putDecoder,
  type SublevelWatchOptions,
  type WatchOptions,
  type WithoutValues,
  watchCheck,
} from './open-watch.ts';
export { callInOrder, type KeyedWrite, ofOrderedCall, type WritePlan } from './ordered-call.ts';
export type { CompactOptions, CountOptions, RangeOptions } from './range-methods.ts';
export type { SnapshotStat, ValueStat } from './read-stat.ts';
export { applicationView, ofCluster, RemoteThemis } from './remote-themis.ts';
export type { ProgressOptions, RepairOptions } from './repair-methods.ts';
export { type RestoreOptions, type RestoreReport, restore, restoreFrom } from './restore.ts';
export { listSagas } from './saga-records.ts';
export {
  type NestedSublevels,
  reservedSublevel,
  type SublevelMethods,
  type SublevelOf,
} from './sublevel.ts';
export {
  entryUsage,
  openFolder,
  Themis,
} from './themis.ts';
export {
  changedValue,
  deleteStored,
  readExpiry,
  type Transaction,
  type Transactional,
  type TransactionBatch,
  type TransactionWriteOptions,
  type WriteEncodings,
} from './transaction.ts';
export type { SagaList, TransactionList } from './unfinished-work.ts';
export type { Change, Commit, Watch } from './watch.ts';
