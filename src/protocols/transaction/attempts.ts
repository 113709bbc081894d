/** The interface between the runner and its attempts, whose leaders may be local or remote. */
import { ThemisError } from '../../runtime/base/index.ts';
import { staysWithShard } from '../../storage/state/index.ts';
import type { AttemptDeps, AttemptShell } from './attempt-shell.ts';
import { nameOf } from './common/key-span.ts';
import type { Reads } from './common/recent-writes.ts';
import type { Attempt } from './transactions.ts';
import type { TurnQueues } from './turn-queues.ts';
import type { TransactionOperation } from './write-set.ts';

/** The runner's view of an attempt. */
export interface RunningAttempt extends AttemptShell, Pick<Attempt, 'getNear' | 'query'> {
  commit: Attempt['commit'];
  /** Resolves when a retry would not meet the same locks; null when it can start at once. */
  readonly unlocked: Promise<unknown> | null;
  /** The keys and ranges that it has read or written, by shard. */
  touched(): Map<number, Reads>;
  /** The store's wall time at its reads; 0 without any. */
  readonly readAtMs: number;
  /** Local attempts only: takes over the reads that a lean attempt has made at this version. */
  adopt?(version: number, reads: readonly LeanRead[]): void;
}

export interface LeanRead {
  readonly key: Uint8Array;
  readonly hash: number;
  /** Of the value; 0 for never. */
  readonly expiresMs: number;
}

/** A reservation of keys at a shard leader: see participant/leader-turns.ts. */
export interface LeaderTurn {
  readonly ticket: number;
  readonly leave: () => void;
}

export interface Attempts {
  begin(deps: AttemptDeps): RunningAttempt;
  /** Whether a turn may block all writes of a shard. False for the clients of nodes. */
  readonly mayLockShards: boolean;
  /** Replaces the runner's own queues. The owner then also holds up commits without a turn. */
  readonly ownerQueues?: Pick<TurnQueues, 'take'>;
  /** Reserves the keys at the shard's leader. Null if no leader can grant that now. */
  takeTurn(shard: number, keys: Reads): Promise<LeaderTurn | null>;
}

/** Groups operations by shard. A per-shard internal key goes to the first operation's shard. */
export function writesByShard<T extends { readonly key: Uint8Array }>(
  operations: readonly T[],
  shards: { shardOf(key: Uint8Array): number },
): Map<number, T[]> {
  return Map.groupBy(operations, ({ key }) => {
    return shards.shardOf(staysWithShard(key) ? (operations[0] as T).key : key);
  });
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
