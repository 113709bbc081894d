/**
 * backup: backups of a store that is in use, its continuous archive, and restores into a folder or
 * a cluster.
 *
 * Invariants:
 * - A backup holds one point in time.
 * - A copy in a folder gets its final name only when it is complete. A cluster that is being
 *   restored has a restore record until then.
 * - The versions of a copy are above those of its source.
 */

export type { ArchiveObjects } from './archive/archive-objects.js';
export {
  openArchive,
  type RestorePoint,
  recordRestore,
  restorePointAt,
} from './archive/archive-reader.js';
export { Archiver } from './archive/archiver.js';
export {
  afterSilence,
  branchText,
  chooseBranch,
  hasData,
  readBranches,
} from './archive/branches.js';
export { descriptorName } from './archive/descriptor-name.js';
export { readsBlank } from './archive/histories.js';
export { wholeTimes } from './archive/holes.js';
export { keysText, lackingKeys } from './archive/lacking-values.js';
export type { ReplayListener } from './archive/moment.js';
export { rehearse } from './archive/rehearsal.js';
export { parseTime, readContents, timeText } from './archive/spans.js';
export type { TimeSpan } from './archive/timeline.js';
export {
  type BackupReport,
  backUp,
  HeldSource,
  restoreToFolder,
} from './back-up.js';
export { refuseUrl } from './backup-folder.js';
export type { BackupPorts } from './copy.js';
export { EntryReader } from './entry-reader.js';
export { fillStore } from './fill-store.js';
export { lossId, relationOf } from './lineage.js';
export { lostRangeText } from './omissions.js';
export { type OutageDeps, repeated } from './outages.js';
export { type BackupOptions, type BackupProgress, type LostKeyRange, Pace } from './pace.js';
export { withTotals } from './progress-totals.js';
export { RestoreClaim } from './restore-claim.js';
export {
  asBackupIfOne,
  type BeforeFinish,
  type CopiedStore,
  countEntries,
  type RestoreSource,
  reportRange,
  sourceOfStore,
  withoutLost,
  withoutLostRanges,
} from './restore-source.js';
