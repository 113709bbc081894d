/**
 * bench/rpc: the event loop time of a call on a server without a store. May import: harness, and
 * src.
 */
export { runRpcSuite } from './suite.ts';
