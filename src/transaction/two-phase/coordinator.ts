/**
 * Commits a transaction that writes several shards. The first of them is its home, which decides:
 *
 *   1  home locks its keys in memory, then the others lock theirs durably
 *   2  shards that were only read confirm that nothing has changed
 *   3  home logs the commit                                            it is committed then
 *   4  all shards write, in one tick                                   the caller has its answer
 *   5  home's record is deleted when all of that is committed
 *
 * A failure before step 3 ends the attempt, and the shards release the keys.
 */
import { assert, isThemisError, ThemisError } from '../../base/index.js';
import type { VotingAnswer, VotingMessage } from '../three-phase/messages.js';

/** A local or remote shard that a transaction writes. */
export interface CommittingShard {
  readonly number: number;
  /**
   * Validates the reads and locks the keys in memory. Null when that completed synchronously.
   * Throws, or rejects with, THEMIS_TRANSACTION_CONFLICT.
   */
  lock(transaction: string): Promise<void> | null;
  /** The same, durably. Rejects with THEMIS_TRANSACTION_CONFLICT. */
  prepare(transaction: string, home: number): Promise<void>;
  /** Logs the commit; called on home only. */
  decide(transaction: string, others: readonly number[]): Promise<void>;
  /**
   * Logs a part whose keys are locked: see percolator/coordinator.ts. Only home receives `others`.
   * Any error but a refusal leaves open whether the part is logged.
   */
  stage(transaction: string, home: number, others: readonly number[]): Promise<void>;
  finish(transaction: string, isCommitted: boolean): Promise<void>;
  /** Called when all shards have written. */
  forget(transaction: string): Promise<void>;
  /** See TransactionPeer. */
  ask(transaction: string, message: VotingMessage): Promise<VotingAnswer>;
}

export interface CrossShardCommit {
  /** Unique among all transactions. */
  readonly name: string;
  readonly home: CommittingShard;
  readonly others: readonly CommittingShard[];
  /** Validates the shards that were only read; null without any. */
  readonly confirmReads: (() => Promise<void>) | null;
}

export async function commitOverShards(commit: CrossShardCommit): Promise<void> {
  const { name, home, others, confirmReads } = commit;
  assert(
    others.every(({ number }) => number > home.number),
    'home is the first shard, so that all commits lock in one order',
  );
  try {
    // First, so that one of two transactions with the same home proceeds.
    const locked = home.lock(name);
    if (locked !== null) await locked;
    // A prepare in flight can be aborted only after it has settled.
    await allEnded(others.map((shard) => shard.prepare(name, home.number)));
    if (confirmReads !== null) await confirmReads();
  } catch (error) {
    abortAll(commit);
    throw nothingWritten(error);
  }
  try {
    await home.decide(
      name,
      others.map(({ number }) => number),
    );
  } catch (error) {
    // Any error but a refusal leaves the outcome unknown; the shards then ask home.
    if (isRefused(error)) abortAll(commit);
    throw error;
  }
  finishAll([home, ...others], name, () => home.forget(name).catch(ignoreThemisError));
}

/** All shards write in one tick; `written` is called when that is committed. */
export function finishAll(
  shards: readonly CommittingShard[],
  name: string,
  written: () => void,
): void {
  let open = shards.length;
  const ended = (): void => {
    open--;
    if (open === 0) written();
  };
  for (const shard of shards) shard.finish(name, true).then(ended, ignoreThemisError);
}

/** Waits for all calls to settle, then returns their results or rejects with the first failure. */
export function allEnded<T>(calls: readonly Promise<T>[]): Promise<T[]> {
  if (calls.length === 1) return Promise.all(calls);
  return Promise.allSettled(calls).then((results) => {
    return results.map((result) => {
      if (result.status === 'rejected') throw result.reason;
      return result.value;
    });
  });
}

export function abortAll({ name, home, others }: CrossShardCommit): void {
  for (const shard of [home, ...others]) shard.finish(name, false).catch(ignoreThemisError);
}

/** A shard refused the commit: it logged nothing, and never will. */
export function isRefused(error: unknown): error is ThemisError {
  return (
    isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT') || isThemisError(error, 'THEMIS_NOT_LEADER')
  );
}

/** Before the decision, an unknown outcome means that nothing was written. */
export function nothingWritten(cause: unknown): unknown {
  if (!isThemisError(cause, 'THEMIS_OUTCOME_UNKNOWN')) return cause;
  const message = 'A shard lost its leader before the transaction was committed.';
  return new ThemisError('THEMIS_NOT_LEADER', `${message} Nothing was written.`, cause);
}

/** The shards end the remaining parts themselves: see Participant. */
export function ignoreThemisError(error: unknown): void {
  if (!isThemisError(error)) throw error;
}
