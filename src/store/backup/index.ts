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

export type { ArchiveObjects } from './archive/archive-objects.ts';
export {
  openArchive,
  type RestorePoint,
  recordRestore,
  restorePointAt,
} from './archive/archive-reader.ts';
export { Archiver } from './archive/archiver.ts';
export {
  afterSilence,
  branchText,
  chooseBranch,
  hasData,
  readBranches,
} from './archive/branches.ts';
export { descriptorName } from './archive/descriptor-name.ts';
export { wholeTimes } from './archive/holes.ts';
export { keysText, lackingKeys } from './archive/lacking-values.ts';
export type { ReplayListener } from './archive/moment.ts';
export { rehearse } from './archive/rehearsal.ts';
export { parseTime, readContents, timeText } from './archive/spans.ts';
export { readsBlank } from './archive/store-checksums.ts';
export type { TimeSpan } from './archive/timeline.ts';
export {
  type BackupReport,
  backUp,
  HeldSource,
  restoreToFolder,
} from './back-up.ts';
export { refuseUrl } from './backup-folder.ts';
export type { BackupPorts } from './copy.ts';
export { EntryReader } from './entry-reader.ts';
export { fillStore } from './fill-store.ts';
export { lossId, relationOf } from './lineage.ts';
export { lostRangeText } from './omissions.ts';
export { type OutageDeps, repeated } from './outages.ts';
export { type BackupOptions, type BackupProgress, type LostKeyRange, Pace } from './pace.ts';
export { withTotals } from './progress-totals.ts';
export { RestoreClaim } from './restore-claim.ts';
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
} from './restore-source.ts';
