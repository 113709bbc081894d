/**
 * bench/manual: the figures of docs/BENCHMARKS.md and the README, taken by the other suites.
 * May import: harness, and base of src.
 */
export { runManualSuite } from './sections.ts';
