/**
 * core: one log and its state. backend/ has its threads, its folder and its metrics.
 * Invariants: every write goes through the log; a read without a snapshot sees every
 * acknowledged write; nothing is served that failed its checksum.
 */

export { AuditPace } from './audit-loop.js';
export type { Backend } from './backend/backend.js';
export {
  type ClusterBackends,
  createClusterBackends,
  warmNodeThreads,
} from './backend/backend-node.js';
export type { ComputeTarget } from './backend/compute-tasks.js';
export { firstGroup, firstMembership, firstRecord } from './backend/first-group.js';
export {
  hasOlderVersion,
  identityIn,
  openFolder,
  prepareFolder,
  requireWritable,
} from './backend/folder.js';
export { checkFolderAt, decisionAt, givingUp, rejoinAdvice } from './backend/folder-doors.js';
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
  memberName,
  nodeFileName,
  workFolderOf,
  workName,
} from './backend/folder-kind.js';
export {
  acquireFolderLock,
  acquireReadLock,
  type FolderLock,
  lockFileIn,
  useWhileLocked,
} from './backend/folder-lock.js';
export { addEntries, type JournalQuery } from './backend/journal-changes.js';
export { reviveGroup } from './backend/journal-recovery.js';
export type { LogReport } from './backend/log-service.js';
export {
  defineHealthGauges,
  defineMetrics,
  type EngineMetrics,
  type OperationKind,
  unjudgedNode,
} from './backend/metric-catalog.js';
export { arenaText, register, scrapeOf, scrapeText } from './backend/metric-export.js';
export { Metrics } from './backend/metrics.js';
export { readingOnly } from './backend/read-only-backend.js';
export { findSnapshots, type SnapshotKind, type SnapshotSurvey } from './backend/snapshot-tasks.js';
export { StateClient } from './backend/state-client.js';
export { findState } from './backend/state-copy.js';
export { StateOpener } from './backend/state-opener.js';
export type { PreparedState } from './backend/state-prepare.js';
export { stateDirectory } from './backend/state-service.js';
export { volatileBackends } from './backend/volatile-backend.js';
export { BlobCatalog } from './blob-catalog.js';
export { Checkpoint, type CheckpointOptions, type CheckpointResult } from './checkpoint.js';
export { recordedClear } from './clear-entries.js';
export { Committer } from './committer.js';
export { damageText } from './damage-verdict.js';
export {
  absolute,
  databaseOptions,
  pinnedIn,
  pinnedOptions,
  wholePaths,
} from './database-options.js';
export { DiskWatch } from './disk-watch.js';
export type { OpenState } from './open-state.js';
export { openStore, openStoreOn } from './open-store.js';
export { StateAudit } from './state-audit.js';
export { Store, type StoreBlobs, type StoreReplica } from './store.js';
export { inWords } from './store-redundancy.js';
export { unchangingStore } from './unchanging-store.js';
