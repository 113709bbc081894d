/**
 * Transactions at a store in another process. The callback runs here; its reads are made and
 * tracked there, and its writes stay here until they are committed in one call. See
 * served-transaction.ts.
 */

import { Deferred, isThemisError, type KeyRange, ThemisError } from '../../runtime/base/index.js';
import { readBy, type StoreCursor } from '../../storage/state/index.js';
import { AttemptShell, writeConflict } from './attempt-shell.js';
import { defaultProtocol } from './commit-protocol.js';
import type { ProtocolName } from './common/cross-shard-commit.js';
import { type KeySpan, nameOf } from './common/key-span.js';
import type { Reads } from './common/recent-writes.js';
import type { OnVersion } from './common/write-check.js';
import type { TransactionBudget, Transactions, TransactionWork } from './transactions.js';
import type { TransactionOperation } from './write-set.js';

/** Returns the operations that a commit sends in place of these, or throws to cancel it. */
type BeforeCommit = (
  operations: readonly TransactionOperation[],
  onVersion: OnVersion | undefined,
) => Promise<readonly TransactionOperation[]>;

/** Begins a transaction that the leader of a shard tracks, while its callback runs here. */
type BeginAtLeader = (budget: TransactionBudget, protocol: ProtocolName) => LeaderTransaction;

export class RemoteTransactions implements Transactions {
  readonly #begin: BeginAtLeader;
  readonly #open = new Set<OpenTransaction>();

  constructor(begin: BeginAtLeader) {
    this.#begin = begin;
  }

  async run<T>(
    work: TransactionWork<T>,
    budget: TransactionBudget,
    beforeCommit?: BeforeCommit,
  ): Promise<T> {
    const leader = this.#begin(budget, work.protocol ?? defaultProtocol);
    const transaction = new OpenTransaction(leader, beforeCommit);
    this.#open.add(transaction);
    try {
      return await this.#runAt(transaction, work);
    } finally {
      this.#open.delete(transaction);
    }
  }

  close(): void {
    const message = 'The database was closed during the transaction; nothing was written.';
    const error = new ThemisError('THEMIS_CLOSED', message);
    for (const transaction of this.#open) transaction.fail(error);
  }

  async #runAt<T>(transaction: OpenTransaction, work: TransactionWork<T>): Promise<T> {
    for (let number = 1; ; number++) {
      const attempt = new RemoteAttempt(transaction, number);
      try {
        const result = await Promise.race([work.run(attempt), transaction.failed.promise]);
        attempt.endCallback();
        await work.commit(attempt);
        return result;
      } catch (error) {
        attempt.endCallback();
        if (!attempt.isSettled) await transaction.abort(number, error);
        else if (attempt.conflict === null) throw error;
      } finally {
        const { failure } = transaction;
        attempt.end(failure === null ? undefined : () => failure);
      }
    }
  }
}

/** One run of a callback whose reads are made and tracked at the other end of a connection. */
class RemoteAttempt extends AttemptShell {
  readonly #transaction: OpenTransaction;
  readonly #number: number;
  readonly #reads = { number: 0, keys: [] as string[], spans: [] as KeySpan[] };
  /** Whether the commit was sent to the leader. */
  isSettled = false;

  constructor(transaction: OpenTransaction, number: number) {
    super();
    this.#transaction = transaction;
    this.#number = number;
  }

  async getMany(keys: readonly Uint8Array[], keysOnly?: boolean): Promise<(Buffer | undefined)[]> {
    this.checkCallback();
    const values = keys.map((key) => this.writes.get(nameOf(key)));
    const missing = keys.filter((_, at) => values[at] === undefined);
    if (missing.length === 0) return values.map((value) => value ?? undefined);
    for (const key of missing) this.#reads.keys.push(nameOf(key));
    const { values: stored, expiries } = await this.#read(() => {
      return this.#transaction.leader.getMany(this.#number, missing, keysOnly);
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
    this.#reads.keys.push(nameOf(key));
    return this.#read(() => this.#transaction.leader.versionOf(this.#number, key));
  }

  iterate(range: KeyRange): StoreCursor {
    this.checkCallback();
    return this.cursorOver(range, {
      open: () => this.#read(() => this.#openCursor(range)),
      track: (span) => void this.#reads.spans.push(span),
      // The leader checks the reads.
      check: () => undefined,
    });
  }

  touched(): Map<number, Reads> {
    return this.withWritten([this.#reads], { shardOf: () => 0 });
  }

  async commit(operations: readonly TransactionOperation[], onVersion?: OnVersion): Promise<void> {
    this.checkOpen();
    this.isSettled = true;
    if (await this.#transaction.commit(this.#number, operations, onVersion)) return;
    throw this.conflicted(writeConflict());
  }

  async #openCursor(range: KeyRange): Promise<StoreCursor> {
    const cursor = await this.#transaction.leader.iterate(this.#number, range);
    return readBy(cursor, (count) => this.#read(() => cursor.nextv(count)));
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

/**
 * A transaction at a store in another process, over all of its attempts there.
 *
 * Invariant: its first failure is final.
 */
class OpenTransaction {
  readonly leader: LeaderTransaction;
  /** Rejects when the transaction is over without success, such as by its timeout. */
  readonly failed = new Deferred<never>();
  failure: ThemisError | null = null;
  readonly #beforeCommit: BeforeCommit | undefined;

  constructor(leader: LeaderTransaction, beforeCommit: BeforeCommit | undefined) {
    this.leader = leader;
    this.#beforeCommit = beforeCommit;
    leader.outcome.catch((error: ThemisError) => this.fail(error));
  }

  /** Ends the transaction, unless it is over. */
  fail(error: ThemisError): void {
    this.failure ??= error;
    this.failed.reject(error);
  }

  /** Commits an attempt's writes; resolves to false if it has to run again. */
  async commit(
    attempt: number,
    operations: readonly TransactionOperation[],
    onVersion?: OnVersion,
  ): Promise<boolean> {
    const prepared =
      operations.length === 0 ? undefined : this.#beforeCommit?.(operations, onVersion);
    const sent = prepared ? await prepared : operations;
    if (onVersion !== undefined) {
      const version = await this.leader.endForVersion(attempt, sent);
      if (version === null) return false;
      onVersion(version);
    } else if (await this.leader.end(attempt, sent)) return false;
    await this.leader.outcome;
    return true;
  }

  /**
   * Resolves when another attempt has begun; otherwise rejects with the error that ended the
   * transaction.
   */
  async abort(attempt: number, error: unknown): Promise<void> {
    if (this.failure !== null) throw this.failure;
    if (await this.leader.end(attempt, null)) return;
    await this.leader.outcome.catch((failure: unknown) => {
      // THEMIS_ABORTED only echoes this error; any other failure came first.
      if (!isThemisError(failure, 'THEMIS_ABORTED')) throw failure;
    });
    throw error;
  }
}

export interface TrackedValues {
  readonly values: readonly (Buffer | undefined)[];
  /** Wall time at which each value expires, in milliseconds; 0 for never. */
  readonly expiries: readonly number[];
}

/** One transaction over all of its attempts, which are numbered from 1. */
export interface LeaderTransaction {
  /** Settles when the transaction ends at the leader. */
  readonly outcome: Promise<void>;
  getMany(attempt: number, keys: readonly Uint8Array[], keysOnly?: boolean): Promise<TrackedValues>;
  versionOf(attempt: number, key: Uint8Array): Promise<number>;
  iterate(attempt: number, range: KeyRange): Promise<StoreCursor>;
  /** Commits the attempt, or aborts it (null). Resolves to whether another attempt has begun. */
  end(attempt: number, operations: readonly TransactionOperation[] | null): Promise<boolean>;
  /** Commits the attempt. Resolves with its version, or null if another attempt has begun. */
  endForVersion(
    attempt: number,
    operations: readonly TransactionOperation[],
  ): Promise<number | null>;
}
