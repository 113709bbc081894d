/** Every bound of Themis, named once. Each file asserts the relations that other code relies on. */
export * from './archive-limits.ts';
export * from './background-limits.ts';
export * from './blob-limits.ts';
export * from './call-limits.ts';
export * from './cluster-limits.ts';
export * from './cluster-value-limits.ts';
export * from './comparison-limits.ts';
export * from './console-limits.ts';
export * from './failover-limits.ts';
export * from './health-limits.ts';
export * from './lease-limits.ts';
export * from './memory-limits.ts';
export * from './saga-limits.ts';
export * from './server-limits.ts';
export * from './session-limits.ts';
export * from './snapshot-limits.ts';
export * from './store-limits.ts';
