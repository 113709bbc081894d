/**
 * bench/cost: the footprint of a mostly idle store: disk, memory, threads, time to open and close.
 * May import: harness, and src.
 */
export { runCostSuite } from './suite.ts';
