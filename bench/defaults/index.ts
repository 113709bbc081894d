/**
 * bench/defaults: reads and writes with default options, strings and JSON, within the cache and
 * beyond it. May import: harness, kv, and base of src.
 */
export { createCodec } from './codecs.ts';
export { runDefaultsSuite } from './suite.ts';
