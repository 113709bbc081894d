/**
 * bench/wal: the log alone against group commit in C.
 * May import: harness, and base, io, kernel, pool and wal of src.
 */
export type { LogUnderTest } from './contestant.ts';
export { driveLog } from './drive-log.ts';
export {
  compileGroupCommit,
  type GroupCommitRun,
  parseGroupCommit,
  runGroupCommit,
} from './group-commit.ts';
export { runWalSuite } from './suite.ts';
