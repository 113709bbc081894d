/** A shard's interface for the remote coordinator of a cross-shard commit. */
import type { CommandOperation } from '../common/command-operations.js';
import type { KeySpan } from '../common/key-span.js';
import type { PartsOfShard } from '../common/unfinished-transactions.js';
import type { TransactionPeer } from './peer.js';

/** A key that was read, and the version of its value; 0 for none. */
export interface VersionRead {
  readonly key: Uint8Array;
  readonly version: number;
}

/** A value read by a transaction; all values of one call are of one moment. */
export interface ValueRead extends VersionRead {
  readonly value: Buffer | undefined;
  readonly expiresMs: number | undefined;
}

/** A range that was read, as it was at this version of the shard. */
export interface RangeRead {
  readonly span: KeySpan;
  readonly version: number;
}

/** A transaction's reads of one shard. */
export interface VersionedReads {
  readonly keys: readonly VersionRead[];
  readonly ranges: readonly RangeRead[];
}

export interface CommitRequest {
  /** The shard that decides; null locks the keys in memory only. */
  readonly home: number | null;
  readonly reads: VersionedReads;
  readonly operations: readonly CommandOperation[];
}

export interface ShardCommits extends TransactionPeer, PartsOfShard {
  /** Committed values. The commit validates that the replica was leader during the read. */
  read(keys: readonly Uint8Array[]): Promise<readonly ValueRead[]>;
  /** Rejects with THEMIS_TRANSACTION_CONFLICT if any of the reads has changed. */
  checkReads(reads: VersionedReads): Promise<void>;
  /** The same, and locks the keys. Without `home`, a refusal comes when the keys are free again. */
  prepare(transaction: string, request: CommitRequest): Promise<void>;
  /** Commits at home. `others`: the other shards that have prepared. */
  decide(transaction: string, others: readonly number[]): Promise<void>;
  /** Logs a part whose keys are locked: see CommittingShard. */
  stage(transaction: string, home: number, others: readonly number[]): Promise<void>;
  /** Deletes the record: all shards have written. */
  forget(transaction: string): Promise<void>;
}
