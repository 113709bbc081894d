/** A commit over several shards, and the steps that the coordinators of all protocols share. */
import { isThemisError, ThemisError } from '../../../runtime/base/index.js';
import type { VotingAnswer, VotingMessage } from './voting-messages.js';

export type ProtocolName = 'two-phase' | 'three-phase' | 'percolator';

/**
 * A local or remote shard that a transaction writes. A serializable one also counts the shards that
 * it has only read: their locks keep what was read from changing until the commit is decided.
 */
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
   * Logs a part whose keys are locked: see coordinator/percolator.ts. Only home receives `others`.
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

/** The same, or a refusal that another attempt would meet again. */
export function isNeverLogged(error: unknown): error is ThemisError {
  return isRefused(error) || isThemisError(error, 'THEMIS_BATCH_TOO_LARGE');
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
