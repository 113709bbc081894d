/**
 * bench/micro: synchronous micro-benchmarks through benchmark.js.
 * May import: harness, kv's generators, and what it measures in src.
 */
export { type ChecksumPeer, measureChecksums } from './checksums.ts';
export { microSuites } from './registry.ts';
export { runMicroSuite } from './suite.ts';
