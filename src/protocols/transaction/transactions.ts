/** Transactions as their callers see them, in this process or over a connection. */
import { limits } from '../../runtime/config/index.js';
import type { far, KeyRange, StoreCursor } from '../../storage/state/index.js';
import type { ProtocolName } from './common/cross-shard-commit.js';
import type { TransactionOperation } from './write-set.js';

/** One run of a callback. */
export interface Attempt {
  /** False once the callback may no longer use it. */
  readonly isOpen: boolean;
  /** The last operation on each written key. */
  readonly operations: TransactionOperation[];
  get(key: Uint8Array): Promise<Buffer | undefined>;
  getMany(keys: readonly Uint8Array[]): Promise<(Buffer | undefined)[]>;
  /** The value if it is in memory, or `far`: then `get` reads it. Absent in other processes. */
  getNear?(key: Uint8Array): Buffer | undefined | typeof far;
  /** Version of the stored value, 0 for none; this transaction's own writes have none yet. */
  versionOf(key: Uint8Array): Promise<number>;
  /** Expiry of the value last read or written; undefined for never. */
  expiryOf(key: Uint8Array): number | undefined;
  /** Entries as of this call, including the transaction's own writes. */
  iterate(range: KeyRange): StoreCursor;
  write(operations: readonly TransactionOperation[]): void;
  /** Commits `operations`: those of `write`, possibly changed by hooks. */
  commit(operations: readonly TransactionOperation[]): Promise<void>;
}

export interface TransactionBudget {
  /** Per attempt, in milliseconds, not counting the wait for its turn. */
  readonly timeoutMs: number;
  readonly attemptsMax: number;
}

export const defaultBudget: TransactionBudget = {
  timeoutMs: limits.transactionTimeoutMs,
  attemptsMax: limits.transactionAttemptsMax,
};

export interface TransactionWork<T, A = Attempt> {
  /** Reads and writes; called once for each attempt. */
  readonly run: (attempt: A) => Promise<T>;
  /** Commits the writes of `run`. */
  readonly commit: (attempt: A) => Promise<void>;
  /** Default: `defaultProtocol`. */
  readonly protocol?: ProtocolName;
  /** It can spoil no other transaction's turn, so its first attempt waits for none. */
  readonly isReadOnly?: boolean;
}

/** A transaction that only reads. */
export function readingWork<T>(run: (attempt: Attempt) => Promise<T>): TransactionWork<T> {
  return { run, commit: (attempt) => attempt.commit([]), isReadOnly: true };
}

export interface Transactions {
  /**
   * Resolves with the result of `run` in the committed attempt. Rejects with the error of `run`;
   * with THEMIS_TRANSACTION_CONFLICT when every attempt conflicted; and with
   * THEMIS_DEADLINE_EXCEEDED when `run` took too long. Nothing is written then.
   */
  run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T>;
  /** Ends the attempts that run, unless their commit is under way. */
  close(): void;
}
