/**
 * queue: the entry point `themis-engine/queue`. Jobs that are added in the caller's transaction.
 * Invariants: a job runs at least once; a job that has ended well is not begun again.
 */
export { openQueue, type Queue, type QueueCalls } from './queue.js';
export type { Schedule } from './schedule.js';
export type { AddOptions, FailedJob, QueueJob, QueueOptions, WorkOptions } from './types.js';
