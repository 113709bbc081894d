/** One run of a callback whose reads are made and tracked at the other end of a connection. */

import {
  AttemptShell,
  nameOf,
  type TransactionOperation,
  writeConflict,
} from '../../protocols/transaction/index.js';
import { isThemisError } from '../../runtime/base/index.js';
import { type KeyRange, readBy, type StoreCursor } from '../../storage/state/index.js';
import type { OpenTransaction } from './open-transaction.js';
import type { LeaderTransaction } from './shard-transactions.js';

export class RemoteAttempt extends AttemptShell {
  readonly #transaction: OpenTransaction;
  readonly #number: number;
  /** Whether the commit was sent to the leader. */
  isSettled = false;

  constructor(transaction: OpenTransaction, number: number) {
    super();
    this.#transaction = transaction;
    this.#number = number;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    this.checkCallback();
    const values = keys.map((key) => this.writes.get(nameOf(key)));
    const missing = keys.filter((_, at) => values[at] === undefined);
    if (missing.length === 0) return values.map((value) => value ?? undefined);
    const { values: stored, expiries } = await this.#call((leader) => {
      return leader.getMany(this.#number, missing);
    });
    for (const [at, key] of missing.entries()) {
      const expiresMs = expiries[at] ?? 0;
      if (expiresMs > 0) this.noteExpiry(nameOf(key), expiresMs);
    }
    let next = 0;
    return values.map((value) => (value === undefined ? stored[next++] : (value ?? undefined)));
  }

  async versionOf(key: Uint8Array): Promise<number> {
    this.checkCallback();
    return this.#call((leader) => leader.versionOf(this.#number, key));
  }

  iterate(range: KeyRange): StoreCursor {
    this.checkCallback();
    return this.cursorOver(range, {
      open: () => this.#read(() => this.#openCursor(range)),
      // The leader tracks and checks the reads.
      track: () => undefined,
      check: () => undefined,
    });
  }

  async commit(operations: readonly TransactionOperation[]): Promise<void> {
    this.checkOpen();
    this.isSettled = true;
    if (await this.#transaction.commit(this.#number, operations)) return;
    throw this.conflicted(writeConflict());
  }

  async #openCursor(range: KeyRange): Promise<StoreCursor> {
    const cursor = await this.#transaction.call((leader) => leader.iterate(this.#number, range));
    return readBy(cursor, (count) => this.#read(() => cursor.nextv(count)));
  }

  #call<T>(work: (leader: LeaderTransaction) => Promise<T>): Promise<T> {
    return this.#read(() => this.#transaction.call(work));
  }

  async #read<T>(work: () => Promise<T>): Promise<T> {
    try {
      const result = await work();
      this.checkOpen();
      return result;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) this.conflicted(error);
      throw error;
    }
  }
}
