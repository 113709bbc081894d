/**
 * recovery: backups of a store that is in use.
 * Invariants: a backup is of one moment, and gets its name only when it is complete.
 */
export {
  type BackupOptions,
  type BackupProgress,
  type BackupReport,
  backUp,
  Pace,
} from './back-up.js';
export { EntryReader } from './entry-reader.js';
