/** Every bound of Themis, named once. Each file asserts the relations that other code relies on. */
export * from './archive-limits.js';
export * from './background-limits.js';
export * from './blob-limits.js';
export * from './call-limits.js';
export * from './cluster-limits.js';
export * from './cluster-value-limits.js';
export * from './comparison-limits.js';
export * from './console-limits.js';
export * from './failover-limits.js';
export * from './health-limits.js';
export * from './lease-limits.js';
export * from './memory-limits.js';
export * from './saga-limits.js';
export * from './server-limits.js';
export * from './session-limits.js';
export * from './snapshot-limits.js';
export * from './store-limits.js';
