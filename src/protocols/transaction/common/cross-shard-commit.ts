/** A commit over several shards, and the steps that the coordinators of all protocols share. */
import { harmless, isThemisError, ThemisError } from '../../../runtime/base/index.ts';
import type { VotingAnswer, VotingMessage } from './voting-messages.ts';

export type ProtocolName = 'two-phase' | 'three-phase' | 'percolator';

/**
 * A local or remote participant of a commit. Under serializable isolation, shards that were only
 * read take part too: their shared locks protect the reads until the commit is decided.
 */
export interface CommittingShard {
  readonly number: number;
  /**
   * Validates the reads and locks the keys in memory. Null when that completed synchronously.
   * Throws, or rejects with, THEMIS_TRANSACTION_CONFLICT.
   */
  lock(transaction: string): Promise<void> | null;
  /** Like `lock`, and also logs the locks and writes. Rejects with THEMIS_TRANSACTION_CONFLICT. */
  prepare(transaction: string, home: number): Promise<void>;
  /** Logs the commit record. Called only on the home shard, which decides the outcome. */
  decide(transaction: string, others: readonly number[]): Promise<void>;
  /**
   * Percolator: logs the writes, whose keys are already locked. Only the home shard receives
   * `others`. After any error but a refusal, the writes may or may not be logged.
   */
  stage(transaction: string, home: number, others: readonly number[]): Promise<void>;
  finish(transaction: string, isCommitted: boolean): Promise<void>;
  /** Deletes the transaction's record. Called once all shards have applied their writes. */
  forget(transaction: string): Promise<void>;
  /** Sends a message of three-phase commit: see voting-messages.ts. */
  ask(transaction: string, message: VotingMessage): Promise<VotingAnswer>;
}

/** The steps that a commit in one round needs. */
export type StagingShard = Omit<CommittingShard, 'prepare' | 'decide' | 'ask'>;

export interface CrossShardCommit<Shard = CommittingShard> {
  /** Unique among all transactions. */
  readonly name: string;
  readonly home: Shard;
  readonly others: readonly Shard[];
  /**
   * Serializable protocols call it when all shards are prepared, and abort if it rejects. It orders
   * the commit before the expiries that its turn holds up: see TransactionShard.outlast.
   */
  readonly outlast?: (() => Promise<unknown>) | undefined;
}

/** Applies the writes in all shards within this tick. Calls `written` once all are committed. */
export function finishAll(
  shards: readonly StagingShard[],
  name: string,
  written: () => void,
): void {
  let open = shards.length;
  const ended = (): void => {
    open--;
    if (open === 0) written();
  };
  for (const shard of shards) shard.finish(name, true).then(ended, leftToRecovery);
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

export function abortAll({ name, home, others }: CrossShardCommit<StagingShard>): void {
  for (const shard of [home, ...others]) shard.finish(name, false).catch(leftToRecovery);
}

/** Whether the error means that the shard logged nothing, and never will. A retry may succeed. */
export function isRefused(error: unknown): error is ThemisError {
  return (
    isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT') || isThemisError(error, 'THEMIS_NOT_LEADER')
  );
}

/** Like `isRefused`, but also true for a refusal that every retry would get again. */
export function isNeverLogged(error: unknown): error is ThemisError {
  return isRefused(error) || isThemisError(error, 'THEMIS_BATCH_TOO_LARGE');
}

/** Turns an unknown outcome into a retryable error: before the decision, nothing is committed. */
export function nothingWritten(cause: unknown): unknown {
  if (!isThemisError(cause, 'THEMIS_OUTCOME_UNKNOWN')) return cause;
  const message = 'A shard lost its leader before the transaction was committed.';
  return new ThemisError('THEMIS_NOT_LEADER', `${message} Nothing was written.`, cause);
}

/** Interval of the sweep for abandoned transactions, in milliseconds. */
export const sweepMs = 500;

/** For cleanup calls, which may fail. */
export const leftToRecovery = harmless('orphan recovery finishes the parts that are left');
