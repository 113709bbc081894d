/** The interface of transactions, for callers in this process and behind a connection. */

import type { KeyRange } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { EntryVisitor, far, StateQuery, StoreCursor } from '../../storage/state/index.ts';
import type { ProtocolName } from './common/cross-shard-commit.ts';
import type { Reads } from './common/recent-writes.ts';
import type { OnVersion } from './common/write-check.ts';
import type { TransactionOperation } from './write-set.ts';

/** One run of a transaction's callback, with its reads and its buffered writes. */
export interface Attempt {
  /** False once the callback may no longer use it. */
  readonly isOpen: boolean;
  /** The last operation on each written key. */
  readonly operations: TransactionOperation[];
  get(key: Uint8Array): Promise<Buffer | undefined>;
  /**
   * With `keysOnly`, a value may be `omittedValue`. With `isBounded`, a read at another node throws
   * THEMIS_VALUE_TOO_LARGE instead of fetching a shard's values in several answers.
   */
  getMany(
    keys: readonly Uint8Array[],
    keysOnly?: boolean,
    isBounded?: boolean,
  ): Promise<(Buffer | undefined)[]>;
  /** Local attempts only: the value if it is in memory, else `far`, which means "use `get`". */
  getNear?(key: Uint8Array, bytes?: 'stable'): Buffer | undefined | typeof far;
  /** Version of the stored value, 0 for none; this transaction's own writes have none yet. */
  versionOf(key: Uint8Array): Promise<number>;
  /** Expiry of the value last read or written; undefined for never. */
  expiryOf(key: Uint8Array): number | undefined;
  /** Entries as of this call, including the transaction's own writes. */
  iterate(range: KeyRange): StoreCursor;
  /** Local attempts only: see `PublicStore.query`. */
  query?(query: StateQuery, visitor: EntryVisitor): boolean | Promise<boolean>;
  /** Copies the bytes, unless they are `stable`: nobody changes them afterwards. */
  write(operations: readonly TransactionOperation[], bytes?: 'stable'): void;
  /** The reads that `read` begins find none of the attempt's writes. */
  withoutWrites<T>(read: () => T): T;
  /** Ends the attempt as a conflict does. */
  runAgain(): void;
  /** The keys and ranges that it has read or written, by shard. */
  touched?(): Map<number, Reads>;
  /**
   * Commits `operations`, which are the buffered writes as hooks have changed them. With
   * `onVersion`, a commit over several shards rejects with THEMIS_ACROSS_SHARDS.
   */
  commit(operations: readonly TransactionOperation[], onVersion?: OnVersion): Promise<void>;
}

/** The attempt with another `commit`, to be passed to the `commit` of its work. */
export function withCommit(attempt: Attempt, commit: Attempt['commit']): Attempt {
  return {
    get isOpen() {
      return attempt.isOpen;
    },
    get operations() {
      return attempt.operations;
    },
    get: (key) => attempt.get(key),
    getMany: (...read) => attempt.getMany(...read),
    versionOf: (key) => attempt.versionOf(key),
    expiryOf: (key) => attempt.expiryOf(key),
    iterate: (range) => attempt.iterate(range),
    withoutWrites: (read) => attempt.withoutWrites(read),
    runAgain: () => attempt.runAgain(),
    write: (operations) => attempt.write(operations),
    commit,
  };
}

export interface TransactionBudget {
  /** Time limit of each attempt, excluding the wait for a turn. */
  readonly timeoutMs: number;
  readonly attemptsMax: number;
}

export const defaultBudget: TransactionBudget = {
  timeoutMs: limits.transactionTimeoutMs,
  attemptsMax: limits.transactionAttemptsMax,
};

export interface TransactionWork<T> {
  /** Reads and writes; called once for each attempt. */
  readonly run: (attempt: Attempt) => Promise<T>;
  /** Commits the writes of `run`. */
  readonly commit: (attempt: Attempt) => Promise<void>;
  /** Default: `defaultProtocol`. */
  readonly protocol?: ProtocolName;
  /** Asked after each `run`. Such an attempt causes no conflict, so it waits for no turn. */
  readonly isReadOnly?: () => boolean;
  /**
   * For work on keys that other processes keep writing: every retry takes a turn at the leaders.
   * The first attempt takes one on the keys that this returns, unless it returns null.
   */
  readonly busyKeys?: () => { readonly shard: number; readonly keys: Reads } | null;
}

export interface OutcomeReceiver<T, Result> {
  returned(result: T): Result;
  threw(error: unknown): Result;
}

/**
 * Serializable work whose `commit` adds nothing to the writes of the attempt, so a lean attempt
 * may propose them itself. Its steps are methods, which cost a transaction no closure or promise.
 */
export interface LeanWork<T> {
  /** The same work for the attempts after an upgrade. */
  general(): TransactionWork<T>;
  /** Its `run` is `call`, and then `finish` or `thrown`. The receiver is called later. */
  call(attempt: Attempt, receiver: OutcomeReceiver<T, void>): void;
  finish(result: T): Promise<T> | T;
  /** Returns the error. */
  thrown(error: unknown): unknown;
  /** One of these gets the outcome that `Transactions.run` would have. */
  resolve(result: T): void;
  reject(error: unknown): void;
}

export function readingWork<T>(run: (attempt: Attempt) => Promise<T>): TransactionWork<T> {
  return { run, commit: (attempt) => attempt.commit([]), isReadOnly: () => true };
}

export interface Transactions {
  /**
   * Resolves with the result of `run` in the committed attempt. Rejects with the error of `run`;
   * with THEMIS_TRANSACTION_CONFLICT when every attempt conflicted; and with
   * THEMIS_DEADLINE_EXCEEDED when `run` took too long. Nothing is written then.
   */
  run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T>;
  /** `run` with a lean first attempt. False if the caller must use `run`; nothing has begun then. */
  runLean?<T>(work: LeanWork<T>, budget: TransactionBudget): boolean;
  /** Aborts the running attempts, except those that are already committing. */
  close(): void;
}
