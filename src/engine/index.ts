/**
 * engine: composes log, consensus and state into the public store.
 *
 *   (here)    the store of one log, its options, files and metrics
 *   state/    the thread that applies what is committed
 *   replica/  the driver of one node: its groups over one log, and the shards that they serve
 *   cluster/  nodes in one process behind one store; what becomes of lost folders
 *   remote/   stores and shards behind connections: both ends
 *
 * Invariants: every write goes through the replicated log; a read without a snapshot sees every
 * acknowledged write; nothing is served that failed its checksum.
 * May import: everything below it (base to shard).
 */
export { type RestoreOptions, restore } from './backup/restore.js';
export { type WriteConditions, writeUnder } from './conditional-writes.js';
export type { Decoded, Encodings } from './encodings.js';
export type { TransactionOptions, ValueEntry } from './entry-methods.js';
export type { StreamOptions } from './level-options.js';
export { open, opened } from './open.js';
export { attach, type Unattached } from './remote/attach.js';
export { RemoteThemis } from './remote/remote-themis.js';
export type { RepairOptions } from './repair-options.js';
export type { ThemisSnapshot } from './snapshot.js';
export type { SublevelMethods } from './sublevel.js';
export { Themis } from './themis.js';
export type { Transaction, TransactionBatch } from './transaction.js';
