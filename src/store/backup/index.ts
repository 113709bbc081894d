/**
 * backup: backups of a store that is in use, and restores into a folder or a cluster.
 * Invariants: a backup is of one moment; a copy in a folder gets its name only when it is complete,
 * and a cluster has a restore record until then; a copy's versions are above those of its source.
 */

export { type ArchiveObjects, descriptorName } from './archive/archive-objects.js';
export { openArchive, type RestorePoint, restorePointAt } from './archive/archive-reader.js';
export { Archiver } from './archive/archiver.js';
export { type TimeSpan, wholeTimes } from './archive/holes.js';
export { keysText, lackingKeys } from './archive/lacking-values.js';
export { releaseArchive } from './archive/ownership.js';
export { rehearse } from './archive/rehearsal.js';
export { parseTime, readContents, restoredMsOf, timeText } from './archive/spans.js';
export { type BackupReport, backUp, HeldSource, restoreToFolder } from './back-up.js';
export { refuseUrl } from './backup-place.js';
export { EntryReader } from './entry-reader.js';
export { fillStore } from './fill-store.js';
export { type OutageDeps, repeated } from './outages.js';
export { type BackupOptions, type BackupProgress, Pace } from './pace.js';
export {
  type BeforeFinish,
  type CopiedStore,
  countEntries,
  type RestoreSource,
  sourceOfStore,
  withoutLost,
} from './restore-source.js';
