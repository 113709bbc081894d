/**
 * bench/kv: Themis and its peers as key-value stores, with the workloads of db_bench and YCSB.
 * May import: harness, and base of src; the engine only through its public API.
 */
export { keyBytes, keyOf, Shuffle, stampedKey, stringKey, ValueSource } from './data.js';
export type { Encoding, LoadedPeer, Peer, PeerEntry, PeerModule } from './peer.js';
export { loadPeer, packagesOf, peerNames, themisName } from './peers.js';
export { loadKv, moduleOf, runKv } from './run.js';
export { type KvSuiteOptions, runKvSuite } from './suite.js';
export { inlineName, patient, themisPeerOf } from './themis.js';
export { Meter } from './workload.js';
export { workloadNames } from './workloads.js';
export { untilWritesRest } from './write-rest.js';
export {
  type YcsbLetter,
  YcsbRecords,
  ycsbRequests,
  ycsbStringKey,
  ycsbValueBytes,
  ycsbWorkloads,
} from './ycsb.js';
