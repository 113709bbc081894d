/**
 * bench/recovery: from the start of an open to the first read and the first write served.
 * May import: harness, and src.
 */
export { type RecoverySuiteOptions, runRecoverySuite } from './suite.ts';
