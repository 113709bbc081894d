/**
 * bench/soak: a long, steady load of overwrites, reads, expiry and a watch on a store of gigabytes.
 * May import: harness, kv, size, and base of src; the engine only through its public API.
 */
export { judgeIntervals, type SoakInterval } from './intervals.ts';
export { runSoakSuite } from './suite.ts';
export { WatchCheck } from './watch-check.ts';
