/**
 * state: user data: versioned records, applied from the log.
 *
 * Invariants:
 * - The state is that of one applied index at any time, also after a crash: every batch carries it.
 * - Every record's checksum over key, version and value is verified at every read.
 * - History that a live snapshot reads is kept; the rest is removed.
 * - Nothing here is the only copy: the state is rebuilt from a snapshot and the log.
 *
 * May import: base, config, io, telemetry, kernel, pool, wal.
 */
export { Applier, applyBatchBytesOf } from './applier.js';
export {
  Backlog,
  BacklogBuilder,
  type BacklogData,
  type BacklogPosition,
  type KeyOperation,
  operationOn,
} from './backlog.js';
export { blobEntries, highestBlob } from './blob-registry.js';
export {
  checkCommand,
  commandHeaderBytes,
  commandOperations,
  isExpiryCommand,
  nextOperation,
  operationBytes,
  operationExpiry,
  operationHeaderBytes,
  operationKeyBytes,
  operationKind,
  operationKinds,
  operationValue,
  operationValueBytes,
  writeCommandHeader,
  writeExpiringOperation,
  writeOperation,
} from './command.js';
export {
  guardedStore,
  holdsKey,
  losesKeys,
  losesMost,
  rangeDamaged,
  rangesText,
} from './damaged-ranges.js';
export {
  earliestExpiries,
  haveExpiries,
  indexLapsed,
  lapsedCount,
  lapsedHeader,
} from './expiry-list.js';
export type {
  KeyRange,
  KeyValueIterator,
  KeyValueStore,
  KeyValueStores,
  StoreTables,
} from './key-value-store.js';
/** @internal The declarations of classic-level do not compile under strict options. */
export { classicLevel } from './key-value-store-classic.js';
export { levelStores, openLevelStore } from './key-value-store-leveldb.js';
export { volatileStores } from './key-value-store-volatile.js';
export { type AuditResult, auditLevelDb, repairLevelDb } from './leveldb-audit.js';
export { isDeviceError, isStateBroken } from './leveldb-errors.js';
export { type CompactionStep, nextCompactionStep, type StepQuery } from './leveldb-steps.js';
export { removeUnusedTables, tablesIn } from './leveldb-unused.js';
export {
  hasLinkedAside,
  type LinkedSnapshot,
  linkedCorrupt,
  linkedPaths,
  partialLinkedPath,
  readLinked,
  removeLinked,
} from './linked-snapshot.js';
export { restoreLinked } from './linked-snapshot-restore.js';
export { writeLinkedSnapshot } from './linked-snapshot-writer.js';
export { LiveSnapshots } from './live-snapshots.js';
export { LogReplay } from './log-replay.js';
export { PendingIndex } from './pending-index.js';
export { type DigestQuery, digestRange, type RangeDigest } from './range-digest.js';
export { ReadCache, type ReadCacheMeter } from './read-cache.js';
export { type ReopenSpace, reopenSpace } from './reopen-space.js';
export {
  allSound,
  decideRepair,
  type FileCondition,
  type RepairInputs,
  type RepairPlan,
  type StorePart,
} from './repair-table.js';
export {
  asInternal,
  belongsToData,
  checkUserKey,
  historyKeysStart,
  isProbeKey,
  isReserved,
  isUpkeepKey,
  isUserRead,
  isUserScan,
  isUserWrite,
  isWriteReceipt,
  leaseKeysStart,
  localKeysStart,
  type MaybeInternal,
  ownKey,
  ownRange,
  probeKeysStart,
  requestKeysStart,
  reservedKeysStart,
  sagaKeysStart,
  staysWithShard,
  territoryKey,
  transactionKeysStart,
  userRange,
  userTargets,
  versionFloorKey,
  writeReceiptsStart,
} from './reserved-keys.js';
export { type WrittenSnapshot, writeStateSnapshot } from './snapshot-task.js';
export { gatedStores } from './space-gate.js';
export { type CheckedState, checkState } from './state-check.js';
export { StateControl } from './state-control.js';
export {
  asidePath,
  buildState,
  examineState,
  type OpenedState,
  type RebuildSource,
  readStateMeta,
  type StateFolderDeps,
  type UnusableState,
  writeStateMeta,
} from './state-folder.js';
export {
  type Expiry,
  historyBound,
  metaKey,
  toStoredKey,
  toUserKey,
  userKeysEnd,
  versionsKey,
} from './state-key.js';
export { readStateNote, writeStateNote } from './state-note.js';
export { type BlobEntry, expiringStateFormat, type StateMeta } from './state-record.js';
export { certainRecords } from './state-salvage.js';
export { StateLoop } from './state-thread.js';
export {
  bytesOfEntry,
  type EntryForm,
  type FormedEntry,
  filtered,
  nextIn,
  type PartForm,
  pagesOf,
  readBy,
  type StoreCursor,
  type StoreEntry,
} from './store-cursor.js';
export {
  BlobReference,
  blobOf,
  blobOffset,
  expiredBy,
  expiresMsMax,
  expiryBytes,
  type HasExpired,
  omittedValue,
  omittedValues,
  type StoredValue,
} from './stored-value.js';
export { SwitchedStore } from './switched-store.js';
export type { DamagedKeyRange, TableLosses } from './table-damage.js';
export { tableFiles } from './table-files.js';
export {
  hasSoundParity,
  parityBytesOf,
  parityName,
  retireParity,
  type TableGroup,
} from './table-groups.js';
export {
  bytesOfTables,
  type NamedTable,
  repairTable,
  type TableDeps,
  tableDeps,
  tableName,
  tablesNamedIn,
} from './table-repair.js';
export { salvageTables, verifyTables } from './table-salvage.js';
export { eraOf, floorAbove, floorOf, logIndexesMax } from './version-floor.js';
export { far, type ValueOrPromise, VersionedReader } from './versioned-reader.js';
export { writePace } from './write-pace.js';
