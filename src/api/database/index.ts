/**
 * database: the public classes (Themis, sublevel, transaction, watch) and the ways to open them.
 * Invariants: they use a store through PublicStore only, whichever form it has.
 */
export { attach, type Unattached } from './attach.js';
export { backUpStoppedNode, readStoppedNode, storeOf } from './copied-store.js';
export type { Decoded, Encodings } from './encodings.js';
export type { TransactionOptions, ValueEntry } from './entry-methods.js';
export { type LeaseOptions, listLeases } from './leases.js';
export { open, opened } from './open.js';
export { RemoteThemis } from './remote-themis.js';
export type { RepairOptions } from './repair-options.js';
export { type RestoreOptions, type RestoreReport, restore, restoreFrom } from './restore.js';
export { listSagas } from './saga-records.js';
export type { SublevelMethods, SublevelOf } from './sublevel.js';
export { Themis } from './themis.js';
export type { Transaction, TransactionBatch } from './transaction.js';
