/**
 * The leaders of a store's shards, as a transaction in another process calls them: the nodes of a
 * cluster, or the process that has a folder open. See versioned-attempt.ts.
 */
import type { KeyRange } from '../../runtime/base/index.ts';
import type { Deadlines } from './attempt-shell.ts';
import type { LeaderTurn } from './attempts.ts';
import type { ProtocolName } from './common/cross-shard-commit.ts';
import type { Reads } from './common/recent-writes.ts';
import type { OnVersion } from './common/write-check.ts';
import type {
  ShardPart,
  TrackedRead,
  TrackRequest,
  VersionedReads,
} from './participant/shard-commits.ts';

/** A transaction whose callback has ended. */
export interface AttemptCommit {
  readonly protocol: ProtocolName;
  /** Only for a commit of one part. The version lacks the offset of `shownVersion`. */
  readonly onVersion?: OnVersion;
  /** The first part is at the home shard, which logs the decision. */
  readonly parts: readonly (ShardPart & { readonly shard: number })[];
  /** Replaces the `expiresMs` of the parts if a turn holds up expiries. */
  readonly deadlines?: Deadlines;
  /** The attempt has a local turn. Only the owner of a folder gets this. */
  readonly hasTurn?: boolean;
  /** At the leader of a commit of one part: see WriteCheck. */
  readonly canWait?: boolean;
}

export interface ShardLeaders {
  track(shard: number, request: TrackRequest): Promise<TrackedRead>;
  /** Rejects with THEMIS_TRANSACTION_CONFLICT if any of the reads has changed. */
  checkReads(shard: number, reads: VersionedReads): Promise<void>;
  /** Resolves when the values that were read are committed. They may have changed since. */
  confirmReads(shard: number, reads: VersionedReads): Promise<void>;
  /** See Attempts. */
  takeTurn(shard: number, keys: Reads): Promise<LeaderTurn | null>;
  /** Calls `sent` when later reads would see the commit; only for a commit within one shard. */
  commit(transaction: AttemptCommit, sent?: () => void): Promise<void>;
}

export interface RemoteShards extends ShardLeaders {
  shardOf(key: Uint8Array): number;
  /** The shards that may have keys of a range. */
  shardsOf(range: KeyRange): readonly number[];
}
