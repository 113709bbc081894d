/**
 * recovery: backups of a store that is in use, and restores into a folder or a cluster.
 * Invariants: a backup is of one moment; a copy in a folder gets its name only when it is complete,
 * and a cluster has a restore record until then; a copy's versions are above those of its source.
 */
export { type BackupReport, backUp, restoreToFolder } from './back-up.js';
export { fillStore } from './fill-store.js';
export { type BackupOptions, type BackupProgress, Pace } from './pace.js';
export {
  type BeforeFinish,
  type RestoreSource,
  sourceOfStore,
  withoutLost,
} from './restore-source.js';
