/**
 * router: one store over many shards: slot map, leaders, retries, scans and transactions.
 * Invariants: it reaches nodes through ShardService only; a retried write takes effect once.
 */
export { DirectorySlots } from './directory-slots.js';
export { type ErasingNode, eraseNodes } from './erase-nodes.js';
export { RoutedStore } from './routed-store.js';
export { SessionWriter } from './session-writer.js';
export { peerName, ShardLeader } from './shard-leader.js';
export { VersionProofs } from './version-proofs.js';
