/**
 * bench/wal: the log alone against group commit in C.
 * May import: harness, and base, io, kernel, pool and wal of src.
 */
export type { LogUnderTest } from './contestant.js';
export { driveLog } from './drive-log.js';
export {
  compileGroupCommit,
  type GroupCommitRun,
  parseGroupCommit,
  runGroupCommit,
} from './group-commit.js';
export { runWalSuite } from './suite.js';
