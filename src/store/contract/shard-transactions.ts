/** Transactions that the leader of a shard tracks, while their callbacks run at the caller. */

import type {
  ProtocolName,
  TransactionBudget,
  TransactionOperation,
} from '../../protocols/transaction/index.js';
import type { KeyRange, StoreCursor } from '../../storage/state/index.js';

export interface TrackedValues {
  readonly values: readonly (Buffer | undefined)[];
  /** Wall time at which each value expires, in milliseconds; 0 for never. */
  readonly expiries: readonly number[];
}

/** One transaction over all of its attempts, which are numbered from 1. */
export interface LeaderTransaction {
  /** Settles when the transaction ends at the leader. */
  readonly outcome: Promise<void>;
  getMany(attempt: number, keys: readonly Uint8Array[]): Promise<TrackedValues>;
  versionOf(attempt: number, key: Uint8Array): Promise<number>;
  iterate(attempt: number, range: KeyRange): Promise<StoreCursor>;
  /** Commits the attempt, or aborts it (null). Resolves to whether another attempt has begun. */
  end(attempt: number, operations: readonly TransactionOperation[] | null): Promise<boolean>;
}

export interface ShardTransactions {
  begin(budget: TransactionBudget, protocol: ProtocolName): LeaderTransaction;
}
