/**
 * router: one store over many shards. routed-store.ts is that store, and is built from these:
 *
 *   routes/        the route to one shard: finds its leader, sends writes and commits, retries
 *   slots/         the slot map, and the switch to the next one
 *   reads/         reads in one round trip or at near replicas, and the deadlines of reads
 *   cuts/          one version of each shard, for scans and snapshots
 *   transactions/  attempts and commits over several shards
 *   values/        large values, and their repair
 *   watch/         the logs of the shards, for watches
 *
 * Invariants: it reaches nodes through ShardService only; a retried write takes effect once.
 */

export { type ErasingNode, eraseNodes } from './erase-nodes.ts';
export { VersionProofs } from './reads/version-proofs.ts';
export type { ReadNear } from './routed-reads.ts';
export { RoutedStore } from './routed-store.ts';
export { SessionWriter } from './routes/session-writer.ts';
export { peerName, ShardLeader } from './routes/shard-leader.ts';
export { DirectorySlots } from './slots/directory-slots.ts';
