/** The interface between the runner and its attempts, whose leaders may be local or remote. */
import { groupBy, ThemisError } from '../../runtime/base/index.js';
import { staysWithShard } from '../../storage/state/index.js';
import type { CommitProtocol } from './commit-protocol.js';
import { type KeySpan, nameOf } from './common/key-span.js';
import type { Reads } from './common/recent-writes.js';
import type { Attempt } from './transactions.js';
import type { TransactionOperation } from './write-set.js';

export interface AttemptDeps {
  readonly protocol: CommitProtocol;
  /** How long the callback may take, in milliseconds. */
  readonly timeoutMs: number;
  /** Shards that the previous attempt read or wrote. */
  readonly shardsBefore: readonly number[];
  /** The ticket of the attempt's turn at each shard leader, by shard. */
  readonly tickets: ReadonlyMap<number, number>;
  /** True if the attempt has a turn, which makes other transactions on its keys wait. */
  readonly hasTurn: boolean;
  /**
   * By shard, the ranges in which its turn holds up expiries. Has every shard of the previous
   * attempt if values expire from one attempt to the next; otherwise it is empty.
   */
  readonly heldRanges: ReadonlyMap<number, readonly KeySpan[]>;
  /** Called when the commit is proposed, from when other transactions can read its writes. */
  readonly proposed: () => void;
}

/** The runner's view of an attempt. */
export interface RunningAttempt extends Attempt {
  /** Why the callback has to run again, or null. */
  readonly conflict: ThemisError | null;
  /** Resolves when a retry would not meet the same locks; null when it can start at once. */
  readonly unlocked: Promise<unknown> | null;
  /** The keys and ranges that it has read or written, by shard. */
  touched(): Map<number, Reads>;
  /** The ranges whose first keys it competes for; the next attempt will read other keys there. */
  contested(): KeySpan[];
  /** The ranges that it has read in part. */
  unfinished(): KeySpan[];
  /** The earliest expiry among the values that it has read; infinite for none. */
  readonly firstExpiryMs: number;
  /** The store's wall time at its reads; 0 without any. */
  readonly readAtMs: number;
  /** Rejects all further reads and writes. */
  end(error?: () => ThemisError): void;
  /** Refuses calls made after the callback has returned, because the commit would miss them. */
  endCallback(): void;
}

/** A reservation of keys at a shard leader: see participant/leader-turns.ts. */
export interface LeaderTurn {
  readonly ticket: number;
  readonly leave: () => void;
}

export interface Attempts<A extends RunningAttempt> {
  begin(deps: AttemptDeps): A;
  /** Whether a turn may block all writes of a shard. False for remote clients. */
  readonly mayHoldShards: boolean;
  /** Reserves the keys at the shard's leader. Null if no leader can grant that now. */
  takeTurn(shard: number, keys: Reads): Promise<LeaderTurn | null>;
}

/** Groups operations by shard. A per-shard internal key goes to the first operation's shard. */
export function writesByShard<T extends { readonly key: Uint8Array }>(
  operations: readonly T[],
  shards: { shardOf(key: Uint8Array): number },
): Map<number, T[]> {
  return groupBy(operations, ({ key }) => {
    return shards.shardOf(staysWithShard(key) ? (operations[0] as T).key : key);
  });
}

export function writeConflict(cause?: unknown): ThemisError {
  const message = 'A concurrent write conflicted; the transaction has to run again.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, cause);
}

/** Shards log their parts of a commit after it is acknowledged, each at an index of its own. */
export function noSingleVersion(): ThemisError {
  const message =
    'A write over several shards has no single version; nothing was written. Use a sublevel ' +
    'whose name is in braces, and name a lease with the same braces; or do not ask for the version.';
  return new ThemisError('THEMIS_ACROSS_SHARDS', message);
}

export function versionLost(cause: unknown): ThemisError {
  const message = 'The write is committed, but its version was lost with the answer; read the key.';
  return new ThemisError('THEMIS_OUTCOME_UNKNOWN', message, cause);
}

/** The keys that snapshot isolation validates at the commit: only the written keys. */
export function writtenKeys(operations: readonly TransactionOperation[]): Reads {
  return { keys: operations.map(({ key }) => nameOf(key)), spans: [] };
}
