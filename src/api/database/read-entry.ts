/** `db.getEntry`: a value with its version and its expiry time. */

import { type Attempt, readingWork } from '../../protocols/transaction/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { ownKey } from '../../storage/state/index.ts';
import type { PublicStore } from '../../store/contract/index.ts';
import { runOwnTransaction } from '../../store/writes/index.ts';
import { CallbackScope, codecOf, keptKey, levelIn, ownOptions } from '../level/index.ts';
import { CallbackWrites } from './callback-writes.ts';
import type { EntryOptions, ValueEntry } from './entry-methods.ts';
import { Transaction, type TransactionLevel } from './transaction.ts';

/** Reads an entry by one call, or in a transaction. The callback of another one may call it. */
export function readEntry<K, V>(
  db: TransactionLevel<K, V>,
  clock: Clock,
  store: PublicStore,
  key: K,
  given: EntryOptions,
): Promise<ValueEntry<V> | undefined> {
  const { transactions, arbitration } = store;
  const options = ownOptions(given);
  const kept = keptKey(db, key, options);
  const run = (attempt: Attempt) => {
    const writes = new CallbackWrites(attempt, clock, arbitration);
    const scope = new CallbackScope(transactions, attempt, writes, null);
    const tx = new Transaction(db, { scope, writes, isolation: 'serializable' });
    return tx.getEntry(kept(), options);
  };
  const transact = () => runOwnTransaction(transactions, readingWork(run));
  const level = levelIn(db, options);
  if (store.getEntry === undefined || level.status !== 'open') return transact();
  const codec = codecOf(level, options);
  const stored = ownKey(codec.key(key));
  return store.getEntry(stored).then((entry) => {
    if (entry === null) return transact();
    const value = codec.decodeValue(entry.value, stored) as V | undefined;
    if (value === undefined) return undefined;
    return { value, version: entry.version, expiresMs: entry.expiresMs || undefined };
  });
}
