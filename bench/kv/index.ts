/**
 * bench/kv: Themis and its peers as key-value stores, with the workloads of db_bench and YCSB.
 * May import: harness, and base of src; the engine only through its public API.
 */
export { keyBytes, keyOf, Shuffle, stampedKey, stringKey, ValueSource } from './data.ts';
export type { Encoding, LoadedPeer, Peer, PeerEntry, PeerModule } from './peer.ts';
export { loadPeer, packagesOf, peerNames, themisName } from './peers.ts';
export { loadKv, moduleOf, runKv } from './run.ts';
export { type KvSuiteOptions, runKvSuite } from './suite.ts';
export { inlineName, patient, themisPeerOf } from './themis.ts';
export { Meter } from './workload.ts';
export { workloadNames } from './workloads.ts';
export { untilWritesRest } from './write-rest.ts';
export {
  type YcsbLetter,
  YcsbRecords,
  ycsbRequests,
  ycsbStringKey,
  ycsbValueBytes,
  ycsbWorkloads,
} from './ycsb.ts';
