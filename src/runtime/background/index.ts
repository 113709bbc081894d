/** One budget for all background work of a store or node. */
export { type BackgroundJob, backgroundJobs, jobShares } from './job-table.ts';
export type { BackgroundPass } from './pass.ts';
export { RateLimit } from './rate-limit.ts';
export { BackgroundScheduler } from './scheduler.ts';
export { type ReportWork, unmetered, type WorkMeter } from './step-meter.ts';
export { restsOf, type ThreadThrottle } from './thread-throttle.ts';
