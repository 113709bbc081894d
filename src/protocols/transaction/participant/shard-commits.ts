/** A shard's interface for the remote coordinator of a cross-shard commit. */

import type { KeyRange } from '../../../runtime/base/index.ts';
import type { StoreCursor } from '../../../storage/state/index.ts';
import type { CommandOperation } from '../common/command-operations.ts';
import type { KeySpan } from '../common/key-span.ts';
import type { Reads } from '../common/recent-writes.ts';
import type { PartsOfShard } from '../common/unfinished-transactions.ts';
import type { VotingAnswer, VotingMessage } from '../common/voting-messages.ts';
import type { HeldExpiries } from '../common/write-check.ts';
import type { PartEnd } from './part-state.ts';

/** A key that was read, and the version of its value; 0 for none. */
export interface VersionRead {
  readonly key: Uint8Array;
  readonly version: number;
}

/** A value that a transaction has read. `version` and `expiresMs` are 0 if it has none. */
export interface ValueRead {
  readonly value: Buffer | undefined;
  readonly version: number;
  readonly expiresMs: number;
}

/** A shard version that may be uncommitted, so it is valid only under this ballot. */
export interface TrackedPoint {
  readonly ballot: number;
  readonly version: number;
}

export interface TrackedScan {
  readonly range: KeyRange;
  /** The number of entries that come with the answer. */
  readonly count: number;
  /** The version of the transaction's earlier reads of this shard; null for none. */
  readonly version: number | null;
}

/** A read by a remote transaction, which the leader tracks for validation. */
export interface TrackRequest {
  readonly keys: readonly Uint8Array[];
  /** The answer waits until this range is unlocked, and the returned version is committed. */
  readonly span: KeySpan | null;
  /** Opens a cursor over `span`. Clients of 0.6.0 open theirs by further calls. */
  readonly scan?: TrackedScan | undefined;
  readonly withVersions: boolean;
  /** How long the leader records later writes for the validation, in milliseconds. */
  readonly keepMs: number;
  /** The answer may have `omittedValue` in place of the values. */
  readonly keysOnly?: boolean | undefined;
  /** The time by which values count as expired. Default: the leader's clock. */
  readonly wallMs?: number | undefined;
}

export interface TrackedRead {
  readonly point: TrackedPoint;
  /** The values, or the range of a scan, were unchanged from this version up to `point`. */
  readonly since: number;
  /** For a scan: reads the range at `point`. The caller closes it. */
  readonly cursor?: StoreCursor;
  /** The wall time against which the leader checked expiry. */
  readonly wallMs: number;
  /** The latest expiry time among the values that were found expired; 0 if there were none. */
  readonly lapsedMs: number;
  readonly values: readonly ValueRead[];
}

/** Keys and ranges that were read at one ballot and version. */
export interface ReadsAtPoint extends TrackedPoint {
  readonly keys: readonly string[];
  readonly spans: readonly KeySpan[];
}

/** A transaction's reads of one shard. */
export interface VersionedReads {
  /** Null if it has read nothing there. */
  readonly tracked: ReadsAtPoint | null;
  /** Earliest expiry of the validated values in all shards. From then on the commit is refused. */
  readonly expiresMs?: number | undefined;
}

/** A shard's part of a transaction. */
export interface ShardPart {
  readonly reads: VersionedReads;
  readonly operations: readonly CommandOperation[];
  /** Ticket of the transaction's turn at this shard, or null. */
  readonly ticket: number | null;
  /** Set by the coordinator of a long commit: see `CommitGrace`. */
  readonly graceMs?: number | undefined;
}

export interface CommitRequest extends ShardPart {
  /** The shard that decides; null locks the keys in memory only. */
  readonly home: number | null;
}

/** The calls between shards that resolve abandoned transactions. */
export interface TransactionPeer {
  /** Asks the home shard for the outcomes. It aborts any transaction that is still undecided. */
  areCommitted(transactions: readonly string[]): Promise<readonly boolean[]>;
  /** Percolator: whether each part is staged. The shard aborts any part that is only locked. */
  areStaged(transactions: readonly string[]): Promise<readonly boolean[]>;
  /** Commits or aborts the shard's remaining parts of these transactions. */
  finishAll(ends: readonly PartEnd[]): Promise<void>;
  /** A three-phase message: see common/voting-messages.ts. */
  ask(transaction: string, message: VotingMessage): Promise<VotingAnswer>;
}

export interface ShardCommits extends TransactionPeer, PartsOfShard {
  /** Reads the newest values at one version. Leadership is verified only at the commit. */
  track(request: TrackRequest): Promise<TrackedRead>;
  /** Reserves keys and returns a ticket: see leader-turns.ts. */
  takeTurn(keys: Reads): Promise<number | null>;
  leaveTurn(ticket: number): Promise<void>;
  /** Rejects with THEMIS_TRANSACTION_CONFLICT if any of the reads has changed. */
  checkReads(reads: VersionedReads): Promise<void>;
  /**
   * Like `checkReads`, and locks the keys. Without `home`, a lock conflict is reported only once
   * the keys are free, so that the retry can succeed.
   */
  prepare(transaction: string, request: CommitRequest): Promise<void>;
  /** See TransactionShard. */
  outlast(held: HeldExpiries): Promise<void>;
  /** Logs the commit record at the home shard. `others`: the other shards, which have prepared. */
  decide(transaction: string, others: readonly number[]): Promise<void>;
  /** Percolator: logs a part whose keys are already locked. See CommittingShard. */
  stage(transaction: string, home: number, others: readonly number[]): Promise<void>;
  /** Deletes the transaction's record, once all shards have applied their writes. */
  forget(transaction: string): Promise<void>;
}
