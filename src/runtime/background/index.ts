/** One budget for all background work of a store or node. */
export { type BackgroundJob, backgroundJobs, jobShares } from './job-table.js';
export type { BackgroundPass } from './pass.js';
export { RateLimit } from './rate-limit.js';
export { BackgroundScheduler } from './scheduler.js';
export { type ReportWork, unmetered, type WorkMeter } from './step-meter.js';
export { restsOf, type ThreadThrottle } from './thread-throttle.js';
