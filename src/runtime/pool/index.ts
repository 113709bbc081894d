/**
 * pool: threads. A bounded pool for short tasks, and resident threads that serve a ring.
 * Invariants: every queue is bounded; a thread's exit is reported as an error that names the task,
 * never as a hang; errors keep their codes across threads. May import: base, config, io, telemetry.
 */
export { poolEntry } from './envelope.js';
export { folderOnThread } from './folder-thread.js';
export { failure, type Outcome, outcomeOf, outcomeValue } from './outcome.js';
export { PoolShare, UserTasks } from './pool-share.js';
export { ResidentThread, type ThreadPart } from './resident-thread.js';
export { SharedThread, type ThreadUser } from './shared-thread.js';
export { isNotStarted } from './thread-failure.js';
export { processThreadKeeper, ThreadKeeper, type WarmablePool } from './thread-keeper.js';
export { createThreadPool, type ThreadPool } from './thread-pool.js';
export {
  answerRequests,
  createThreadPort,
  onRequests,
  type ThreadPort,
  type ThreadRequest,
} from './thread-port.js';
export { workerUrls } from './worker-urls.js';
