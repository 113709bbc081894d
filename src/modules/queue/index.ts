/**
 * queue: the entry point `themis-engine/queue`. Jobs that are added in the caller's transaction.
 * Invariants: a job runs at least once; a job that has ended well is not begun again.
 */
export { listQueues } from './inspect.ts';
export { openQueue, type Queue, queueMetrics } from './queue.ts';
export type { Schedule } from './schedule.ts';
export type {
  AddOptions,
  FailedJob,
  JobInfo,
  JobOperation,
  JobStatus,
  JobWithData,
  QueueCalls,
  QueueJob,
  QueueOptions,
  QueueStats,
  WorkOptions,
} from './types.ts';
