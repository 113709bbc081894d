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

export { StateClient, type StateListener } from './apply/state-client.js';
export type { Backend, OpenState } from './backend/backend.js';
export {
  type ClusterBackends,
  createClusterBackends,
  keepLevelDbLoaded,
  warmNodeThreads,
} from './backend/backend-node.js';
export type { ComputeTarget } from './backend/compute-tasks.js';
export { readingOnly } from './backend/read-only-backend.js';
export { StateOpener } from './backend/state-opener.js';
export { BlobCatalog } from './blobs/blob-catalog.js';
export { inWords } from './blobs/store-redundancy.js';
export { Committer } from './commit/committer.js';
export { absolute, databaseOptions, pinnedOptions, wholePaths } from './database-options.js';
export { eraseDevices, formerDevices, visitFragments } from './erasure/device-erasure.js';
export { eraseExpired } from './erasure/expiry-erasure.js';
export { eraseLog } from './erasure/log-erasure.js';
export { eraseState, lostKeys } from './erasure/state-erasure.js';
export { ArchiveNote, archiveNoteName, requireNotedArchive } from './folder/archive-note.js';
export {
  identityIn,
  openFolder,
  prepareFolder,
  requireWritable,
} from './folder/folder.js';
export {
  checkFolderAt,
  decisionAt,
  givingUp,
  refuseCopyInProgress,
  rejoinAdvice,
} from './folder/folder-doors.js';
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
} from './folder/folder-kind.js';
export {
  acquireFolderLock,
  acquireReadLock,
  claimForCommand,
  excludeWriters,
  type FolderLock,
  lockFileIn,
  useWhileLocked,
} from './folder/folder-lock.js';
export { migrateInMemory, migrateReplicas } from './folder/migrations.js';
export { areCopies, lockForWriting, nodeFoldersIn } from './folder/shared-files.js';
export { findState, stateDirectory } from './folder/state-copy.js';
export { takeOverFolder } from './folder/take-over-folder.js';
export { firstGroup, firstMembership, firstRecord } from './log/first-group.js';
export {
  addEntries,
  type EntriesQuery,
  type JournalQuery,
  type StoredEntries,
} from './log/journal-changes.js';
export { reviveGroup } from './log/journal-recovery.js';
export type { LogReport } from './log/log-service.js';
export { WatchHistory } from './log/watch-history.js';
export {
  defineHealthGauges,
  defineMetrics,
  type EngineMetrics,
  type OperationKind,
  unjudgedNode,
} from './metrics/metric-catalog.js';
export {
  arenaText,
  familiesText,
  register,
  scrapeOf,
  scrapeText,
} from './metrics/metric-export.js';
export { Metrics } from './metrics/metrics.js';
export { adviseSharing, loadVolatileBackends, openStore, openStoreOn } from './plain/open-store.js';
export { damageText } from './recovery/damage-verdict.js';
export { logRepair, stateRepairs } from './recovery/start-repairs.js';
export type { PreparedState } from './recovery/state-prepare.js';
export { recordedClear } from './shard/clear-entries.js';
export { type CommandHost, decideAtShard } from './shard/shard-commands.js';
export {
  Store,
  type StoreBlobs,
  type StoreReplica,
  stateListenerOf,
  withinOneAnswer,
} from './shard/store.js';
export { findSnapshots, type SnapshotSurvey } from './state-files/snapshot-tasks.js';
export {
  copyPath,
  type FilePart,
  type MissingTable,
  partAt,
  streamBytes,
  type TableList,
} from './state-files/table-copy.js';
export { unchangingStore } from './unchanging-store.js';
export { Checkpoint, type CheckpointOptions, type CheckpointResult } from './upkeep/checkpoint.js';
export { DiskWatch } from './upkeep/disk-watch.js';
export { IdleCleanup } from './upkeep/idle-cleanup.js';
export { StateAudit } from './upkeep/state-audit.js';
export { StateFlush } from './upkeep/state-flush.js';
export { StoreRest } from './upkeep/store-rest.js';
