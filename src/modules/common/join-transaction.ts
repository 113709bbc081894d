/** Makes a write of several steps behave like one call of `tx`. */
import type { Transaction, UpdateOptions } from '../../api/database/index.ts';

export interface JoinedWrite<Tx, T> extends Pick<UpdateOptions, 'signal'> {
  readonly lease?: UpdateOptions['lease'] | undefined;
  readonly run: (tx: Tx) => Promise<T>;
}

/**
 * Runs the write as an update of `key` that changes nothing. So it keeps its place among the calls
 * that use this key, the commit waits for it, and its failure fails the transaction, whether or not
 * the callback awaits it. `prepare` checks and copies the caller's arguments at once.
 */
export function joinTransaction<K, V, T>(
  tx: Transaction<K, V>,
  key: K,
  prepare: () => JoinedWrite<Transaction<K, V>, T>,
  encodings?: Pick<UpdateOptions, 'keyEncoding' | 'valueEncoding'>,
): Promise<T> {
  let write: JoinedWrite<Transaction<K, V>, T>;
  try {
    write = prepare();
  } catch (error) {
    write = { run: () => Promise.reject(error) };
  }
  let result: T;
  const change = async (): Promise<undefined> => {
    result = await write.run(tx);
  };
  const { lease, signal } = write;
  const options = { ...encodings, signal, ...(lease !== undefined && { lease }) };
  const written = tx.update(key, change, options).then(() => result);
  // The transaction reports the error, so it must not count as unhandled.
  void Promise.allSettled([written]);
  return written;
}
