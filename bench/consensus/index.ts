/**
 * bench/consensus: the cost of replicas against one voter, and their performance while one of them
 * is down or slow. May import: harness, kv (keys, values, measuring), check (syncs, wake-ups), and
 * src.
 */
export { runConsensusSuite } from './suite.ts';
