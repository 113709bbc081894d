/**
 * core: one log and its state. Its own files have the paths of writes and reads, and the open.
 *
 *   folder/    kinds of folders, their identity and their lock
 *   log/       the start of the log, and reads of its files
 *   state/     the loop of the state, and the tasks on its files
 *   backend/   where these run: in threads, in memory or read-only
 *   upkeep/    snapshots, audits, repair and a full disk
 *   metrics/   the catalog of metrics, and their export
 *
 * Invariants: every write goes through the log; a read without a snapshot sees every
 * acknowledged write; nothing is served that failed its checksum.
 */

export type { Backend } from './backend/backend.js';
export {
  type ClusterBackends,
  createClusterBackends,
  keepLevelDbLoaded,
  warmNodeThreads,
} from './backend/backend-node.js';
export type { ComputeTarget } from './backend/compute-tasks.js';
export type { OpenState } from './backend/open-state.js';
export { readingOnly } from './backend/read-only-backend.js';
export { StateOpener } from './backend/state-opener.js';
export { BlobCatalog } from './blob-catalog.js';
export { recordedClear } from './clear-entries.js';
export { Committer } from './committer.js';
export { damageText } from './damage-verdict.js';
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
  excludeWriters,
  type FolderLock,
  lockFileIn,
  useWhileLocked,
} from './folder/folder-lock.js';
export { migrateInMemory, migrateReplicas } from './folder/migrations.js';
export { areCopies, lockForWriting } from './folder/shared-files.js';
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
export { adviseSharing, loadVolatileBackends, openStore, openStoreOn } from './open-store.js';
export { type CommandHost, decideAtShard } from './shard-commands.js';
export { logRepair, stateRepairs } from './start-repairs.js';
export { findSnapshots, type SnapshotSurvey } from './state/snapshot-tasks.js';
export { StateClient, type StateListener } from './state/state-client.js';
export { findState, stateDirectory } from './state/state-copy.js';
export type { PreparedState } from './state/state-prepare.js';
export {
  copyPath,
  type FilePart,
  type MissingTable,
  partAt,
  streamBytes,
  type TableList,
} from './state/table-copy.js';
export {
  Store,
  type StoreBlobs,
  type StoreReplica,
  stateListenerOf,
  withinOneAnswer,
} from './store.js';
export { inWords } from './store-redundancy.js';
export { unchangingStore } from './unchanging-store.js';
export { Checkpoint, type CheckpointOptions, type CheckpointResult } from './upkeep/checkpoint.js';
export { DiskWatch } from './upkeep/disk-watch.js';
export { IdleCleanup } from './upkeep/idle-cleanup.js';
export { StateAudit } from './upkeep/state-audit.js';
export { StoreRest } from './upkeep/store-rest.js';
