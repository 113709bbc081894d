/**
 * core: one log and its state. A folder imports only from those above it.
 *
 *   folder/       kinds of folders, their identity, their lock and their migrations
 *   log/          the start of the log, and reads of its files
 *   apply/        the loop that applies the log to the state, and the reads that overtake it
 *   state-files/  tasks on the files of a state: snapshots, copies, audit, erasure
 *   recovery/     makes a missing or damaged state usable, and judges a damaged log
 *   backend/      where all these run: in threads, in memory or read-only
 *   metrics/      the catalog of metrics, and their export
 *   upkeep/       background work: checkpoints, audits, repair, a full disk
 *   erasure/      the steps that remove deleted data from disk
 *   commit/       the write path from a batch to its acknowledgement, and expiry
 *   shard/        `Store`: the part that a plain store and a replica have in common
 *   blobs/        large values on the devices of one machine
 *   plain/        the store without replicas, and its open
 *
 * Invariants: every write goes through the log; a read without a snapshot sees every
 * acknowledged write; nothing is served that failed its checksum.
 */

export { StateClient, type StateListener } from './apply/state-client.ts';
export type { Backend, OpenState } from './backend/backend.ts';
export {
  type ClusterBackends,
  createClusterBackends,
  keepLevelDbLoaded,
  warmNodeThreads,
} from './backend/backend-node.ts';
export type { ComputeTarget } from './backend/compute-tasks.ts';
export { readingOnly } from './backend/read-only-backend.ts';
export { StateOpener } from './backend/state-opener.ts';
export { BlobCatalog } from './blobs/blob-catalog.ts';
export { inWords } from './blobs/store-redundancy.ts';
export { Committer } from './commit/committer.ts';
export { absolute, databaseOptions, pinnedOptions, wholePaths } from './database-options.ts';
export { eraseDevices, formerDevices, visitFragments } from './erasure/device-erasure.ts';
export { eraseExpired } from './erasure/expiry-erasure.ts';
export { eraseLog } from './erasure/log-erasure.ts';
export { eraseState, lostKeys } from './erasure/state-erasure.ts';
export { ArchiveNote, archiveNoteName, requireNotedArchive } from './folder/archive-note.ts';
export {
  identityIn,
  openFolder,
  prepareFolder,
  requireWritable,
} from './folder/folder.ts';
export {
  checkFolderAt,
  decisionAt,
  givingUp,
  refuseCopyInProgress,
  rejoinAdvice,
} from './folder/folder-doors.ts';
export {
  auditFileName,
  clusterName,
  completesStore,
  identityName,
  inspectFolder,
  isBeingFilled,
  isEmptyFolder,
  isNameOfData,
  isNameOfNewFolder,
  isNodeName,
  lostName,
  nodeFileName,
  workFolderOf,
  workName,
} from './folder/folder-kind.ts';
export {
  acquireFolderLock,
  acquireReadLock,
  claimForCommand,
  excludeWriters,
  type FolderLock,
  lockFileIn,
  useWhileLocked,
} from './folder/folder-lock.ts';
export { migrateInMemory, migrateReplicas } from './folder/migrations.ts';
export { areCopies, lockForWriting, nodeFoldersIn } from './folder/shared-files.ts';
export { findState, stateDirectory } from './folder/state-copy.ts';
export { takeOverFolder } from './folder/take-over-folder.ts';
export { firstGroup, firstMembership, firstRecord } from './log/first-group.ts';
export {
  addEntries,
  type EntriesQuery,
  type JournalQuery,
  type StoredEntries,
} from './log/journal-changes.ts';
export { reviveGroup } from './log/journal-recovery.ts';
export type { LogReport } from './log/log-service.ts';
export { WatchHistory } from './log/watch-history.ts';
export {
  defineHealthGauges,
  defineMetrics,
  type EngineMetrics,
  type OperationKind,
  unjudgedNode,
} from './metrics/metric-catalog.ts';
export {
  arenaText,
  familiesText,
  register,
  scrapeOf,
  scrapeText,
} from './metrics/metric-export.ts';
export { Metrics } from './metrics/metrics.ts';
export { adviseSharing, loadVolatileBackends, openStore, openStoreOn } from './plain/open-store.ts';
export { damageText } from './recovery/damage-verdict.ts';
export { logRepair, stateRepairs } from './recovery/start-repairs.ts';
export type { PreparedState } from './recovery/state-prepare.ts';
export { recordedClear } from './shard/clear-entries.ts';
export { type CommandHost, decideAtShard } from './shard/shard-commands.ts';
export {
  Store,
  type StoreBlobs,
  type StoreReplica,
  stateListenerOf,
  withinOneAnswer,
} from './shard/store.ts';
export { findSnapshots, type SnapshotSurvey } from './state-files/snapshot-tasks.ts';
export {
  copyPath,
  type FilePart,
  type MissingTable,
  partAt,
  streamBytes,
  type TableList,
} from './state-files/table-copy.ts';
export { unchangingStore } from './unchanging-store.ts';
export { Checkpoint, type CheckpointOptions, type CheckpointResult } from './upkeep/checkpoint.ts';
export { DiskWatch } from './upkeep/disk-watch.ts';
export { IdleCleanup } from './upkeep/idle-cleanup.ts';
export { StateAudit } from './upkeep/state-audit.ts';
export { StateFlush } from './upkeep/state-flush.ts';
export { StoreRest } from './upkeep/store-rest.ts';
