/** A shard's interface for the remote coordinator of a cross-shard commit. */
import type { CommandOperation } from '../common/command-operations.js';
import type { KeySpan } from '../common/key-span.js';
import type { Reads } from '../common/recent-writes.js';
import type { PartsOfShard } from '../common/unfinished-transactions.js';
import type { TransactionPeer } from './peer.js';

/** A key that was read, and the version of its value; 0 for none. */
export interface VersionRead {
  readonly key: Uint8Array;
  readonly version: number;
}

/** A value that a transaction has read; 0 stands for no version, and for no expiry. */
export interface ValueRead {
  readonly value: Buffer | undefined;
  readonly version: number;
  readonly expiresMs: number;
}

/** A version of a shard that may not be committed yet, so it holds under one ballot only. */
export interface TrackedPoint {
  readonly ballot: number;
  readonly version: number;
}

/** The start of a transaction's reads of one shard, or more of them. */
export interface TrackRequest {
  readonly keys: readonly Uint8Array[];
  /** A range that is read next: the answer waits for its locks, and has a committed version. */
  readonly span: KeySpan | null;
  readonly withVersions: boolean;
  /** How long the leader records later writes for the validation, in milliseconds. */
  readonly keepMs: number;
}

export interface TrackedRead {
  /** Null from a node of version 0.1, which validates by the versions of the values. */
  readonly point: TrackedPoint | null;
  /** The values are those of every version from this one up to the point. */
  readonly since: number;
  /** The time by which values had expired, in milliseconds since 1970. */
  readonly wallMs: number;
  /** The latest expiry of a value that was read as none; 0 for none. */
  readonly lapsedMs: number;
  readonly values: readonly ValueRead[];
}

/** A range that was read, as it was at this version of the shard. */
export interface RangeRead {
  readonly span: KeySpan;
  readonly version: number;
}

/** Keys and ranges that were read at a point. */
export interface ReadsAtPoint extends TrackedPoint {
  readonly keys: readonly string[];
  readonly spans: readonly KeySpan[];
}

/** A transaction's reads of one shard. Version 0.1 has only `keys` and `ranges`. */
export interface VersionedReads {
  readonly keys: readonly VersionRead[];
  readonly ranges: readonly RangeRead[];
  readonly tracked: ReadsAtPoint | null;
  /** When the first value expires that a commit guards in any shard; it is refused then. */
  readonly expiresMs?: number | undefined;
}

/** A shard's part of a transaction. */
export interface ShardPart {
  readonly reads: VersionedReads;
  readonly operations: readonly CommandOperation[];
  /** Of the transaction's turn there, or null. */
  readonly ticket: number | null;
}

export interface CommitRequest extends ShardPart {
  /** The shard that decides; null locks the keys in memory only. */
  readonly home: number | null;
}

export interface ShardCommits extends TransactionPeer, PartsOfShard {
  /** The newest values, of one moment. The commit validates that the replica was leader. */
  track(request: TrackRequest): Promise<TrackedRead>;
  /** Committed values with their versions, for clients of version 0.1. */
  read(keys: readonly Uint8Array[]): Promise<readonly ValueRead[]>;
  /** See leader-turns.ts. Null from a node of version 0.1. */
  takeTurn(keys: Reads): Promise<number | null>;
  leaveTurn(ticket: number): Promise<void>;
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
