/**
 * pool: threads. A bounded pool for short tasks, and resident threads that serve a ring.
 * Invariants: every queue is bounded; a thread's exit is reported as an error that names the task,
 * never as a hang; errors keep their codes across threads. May import: base, config, io, telemetry.
 */
export { poolEntry } from './envelope.ts';
export { folderOnThread } from './folder-thread.ts';
export { failure, type Outcome, outcomeOf, outcomeValue } from './outcome.ts';
export { PoolShare, UserTasks } from './pool-share.ts';
export { ResidentThread, type ThreadPart } from './resident-thread.ts';
export { SharedThread, type ThreadUser } from './shared-thread.ts';
export { isNotStarted } from './thread-failure.ts';
export { processThreadKeeper, ThreadKeeper, type WarmablePool } from './thread-keeper.ts';
export { createThreadPool, type ThreadPool } from './thread-pool.ts';
export {
  answerRequests,
  createThreadPort,
  onRequests,
  type ThreadPort,
  type ThreadRequest,
} from './thread-port.ts';
export { workerUrls } from './worker-urls.ts';
