/** Writes to the sublevels of a module, as data: a transaction or a command can apply them. */
import type { Transaction } from '../../api/database/index.ts';
import { type AnyLevel, defaultTtl, ownStoredValue, storedKey } from '../../api/level/index.ts';
import type { TransactionOperation } from '../../protocols/transaction/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { expiryOf } from '../../store/writes/index.ts';

export type ModuleTransaction = Pick<Transaction<unknown, unknown>, 'in'>;

/** A put, or without a value a delete. */
export interface LevelWrite {
  readonly level: object;
  readonly key: unknown;
  readonly value?: unknown;
}

export function writeIn(tx: ModuleTransaction, writes: readonly LevelWrite[]): Promise<unknown> {
  const written = writes.map(({ level, key, value }) => {
    const own = tx.in(level as AnyLevel);
    return value === undefined ? own.del(key) : own.put(key, value);
  });
  return Promise.all(written);
}

/** A write as a command takes it. */
export function storedWrite(write: LevelWrite, clock: Pick<Clock, 'wallMs'>): TransactionOperation {
  const level = write.level as AnyLevel;
  const key = storedKey(level, write.key);
  if (write.value === undefined) return { type: 'del', key };
  const expiresMs = expiryOf({ ttlMs: defaultTtl(level) }, clock);
  return { type: 'put', key, value: ownStoredValue(level, write.value), expiresMs };
}
