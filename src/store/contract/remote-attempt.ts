/** One run of a callback whose reads are made and tracked at the other end of a connection. */

import {
  type Attempt,
  endedError,
  nameOf,
  TransactionCursor,
  type TransactionOperation,
  WriteSet,
  writeConflict,
} from '../../protocols/transaction/index.js';
import { isThemisError, type ThemisError } from '../../runtime/base/index.js';
import { type KeyRange, readBy, type StoreCursor } from '../../storage/state/index.js';
import type { OpenTransaction } from './open-transaction.js';
import type { LeaderTransaction } from './shard-transactions.js';

/** The callback may use the attempt only while it is open. */
type RemoteAttemptState =
  | { readonly kind: 'open' | 'committing' }
  | { readonly kind: 'ended'; readonly error: ThemisError };

export class RemoteAttempt implements Attempt {
  readonly #transaction: OpenTransaction;
  readonly #number: number;
  readonly #writes = new WriteSet();
  readonly #expiries = new Map<string, number>();
  #state: RemoteAttemptState = { kind: 'open' };
  #conflict: ThemisError | null = null;
  /** The end of the attempt was sent to the leader. */
  isSettled = false;

  constructor(transaction: OpenTransaction, number: number) {
    this.#transaction = transaction;
    this.#number = number;
  }

  get isOpen(): boolean {
    return this.#state.kind === 'open';
  }

  /** Why the callback has to run again, or null. */
  get conflict(): ThemisError | null {
    return this.#conflict;
  }

  get operations(): TransactionOperation[] {
    return this.#writes.operations();
  }

  async get(key: Uint8Array): Promise<Buffer | undefined> {
    const [value] = await this.getMany([key]);
    return value;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]> {
    this.#checkCallback();
    const values = keys.map((key) => this.#writes.get(nameOf(key)));
    const missing = keys.filter((_, at) => values[at] === undefined);
    if (missing.length === 0) return values.map((value) => value ?? undefined);
    const { values: stored, expiries } = await this.#call((leader) => {
      return leader.getMany(this.#number, missing);
    });
    for (const [at, key] of missing.entries()) {
      const expiresMs = expiries[at] ?? 0;
      if (expiresMs > 0) this.#expiries.set(nameOf(key), expiresMs);
    }
    let next = 0;
    return values.map((value) => (value === undefined ? stored[next++] : (value ?? undefined)));
  }

  async versionOf(key: Uint8Array): Promise<number> {
    this.#checkCallback();
    return this.#call((leader) => leader.versionOf(this.#number, key));
  }

  expiryOf(key: Uint8Array): number | undefined {
    const name = nameOf(key);
    const isWritten = this.#writes.get(name) !== undefined;
    return isWritten ? this.#writes.expiryOf(name) : this.#expiries.get(name);
  }

  iterate(range: KeyRange): StoreCursor {
    this.#checkCallback();
    return new TransactionCursor({
      checkOpen: () => this.#checkCallback(),
      open: () => this.#read(() => this.#openCursor(range)),
      range,
      own: this.#writes.cursor(range),
      // The leader tracks and checks the reads.
      track: () => undefined,
      check: () => undefined,
      closed: () => undefined,
    });
  }

  write(operations: readonly TransactionOperation[]): void {
    this.#checkCallback();
    for (const operation of operations) this.#writes.add(operation);
  }

  async commit(operations: readonly TransactionOperation[]): Promise<void> {
    this.#checkOpen();
    this.isSettled = true;
    if (await this.#transaction.commit(this.#number, operations)) return;
    this.#conflict = writeConflict();
    throw this.#conflict;
  }

  endCallback(): void {
    if (this.#state.kind === 'open') this.#state = { kind: 'committing' };
  }

  end(error: ThemisError | null): void {
    this.#state = { kind: 'ended', error: error ?? endedError() };
  }

  async #openCursor(range: KeyRange): Promise<StoreCursor> {
    const cursor = await this.#transaction.call((leader) => leader.iterate(this.#number, range));
    return readBy(cursor, (count) => this.#read(() => cursor.nextv(count)));
  }

  #call<T>(work: (leader: LeaderTransaction) => Promise<T>): Promise<T> {
    return this.#read(() => this.#transaction.call(work));
  }

  /** After a conflict every read fails, so the callback never sees two versions. */
  async #read<T>(work: () => Promise<T>): Promise<T> {
    try {
      const result = await work();
      this.#checkOpen();
      return result;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) this.#conflict ??= error;
      throw error;
    }
  }

  #checkCallback(): void {
    this.#checkOpen();
    if (this.#state.kind === 'committing') throw endedError();
  }

  #checkOpen(): void {
    if (this.#state.kind === 'ended') throw this.#state.error;
    if (this.#conflict !== null) throw this.#conflict;
  }
}
