/** Runs transactions over several shards behind connections: see versioned-attempt.ts. */
import { isThemisError, ThemisError } from '../base/index.js';
import { pause, type Timers } from '../io/index.js';
import {
  attemptsExhausted,
  commitProtocols,
  defaultProtocol,
  RunningCallbacks,
  type TransactionBudget,
  type Transactions,
  type TransactionWork,
} from '../transaction/index.js';
import { type RemoteShards, VersionedAttempt } from './versioned-attempt.js';

interface OverShardsDeps {
  readonly withinShard: Transactions;
  readonly shards: RemoteShards;
  readonly timers: Timers;
  /** See TransactionRunnerDeps; also called for transactions within one shard. */
  readonly conflicted?: () => void;
}

/** Longest pause between two attempts, in milliseconds. */
const pauseMsMax = 50;
/** Upper bound of the score, so that a few transactions can change the prediction. */
const crossShardScoreMax = 3;

type Ended<T> =
  | { readonly kind: 'committed'; readonly result: T }
  | { readonly kind: 'conflict'; readonly error: ThemisError; readonly isOverShards: boolean };

export class TransactionsOverShards implements Transactions {
  readonly #deps: OverShardsDeps;
  readonly #callbacks: RunningCallbacks;
  /** Grows with each transaction over several shards, and shrinks with each within one. */
  #crossShardScore = 0;

  constructor(deps: OverShardsDeps) {
    this.#deps = deps;
    this.#callbacks = new RunningCallbacks(deps.timers);
  }

  /**
   * Tries one shard first, which takes fewer calls, unless recent transactions used several. A
   * conflict within one shard is left to the queue of that shard.
   */
  async run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    if (this.#crossShardScore > crossShardScoreMax / 2) {
      const ended = await this.#runOnce(work, budget);
      if (ended.kind === 'committed') return ended.result;
      if (ended.isOverShards) return this.#runOverShards(work, budget);
    }
    try {
      const result = await this.#deps.withinShard.run(work, budget);
      this.#committed(false);
      return result;
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_ACROSS_SHARDS')) throw error;
      return this.#runOverShards(work, budget);
    }
  }

  close(): void {
    this.#deps.withinShard.close();
    const message = 'The database was closed during the transaction; nothing was written.';
    this.#callbacks.interrupt(new ThemisError('THEMIS_CLOSED', message));
  }

  #committed(isOverShards: boolean): void {
    const score = this.#crossShardScore + (isOverShards ? 1 : -1);
    this.#crossShardScore = Math.max(0, Math.min(crossShardScoreMax, score));
  }

  async #runOverShards<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    for (let number = 1; ; number++) {
      const ended = await this.#runOnce(work, budget);
      if (ended.kind === 'committed') return ended.result;
      if (number >= budget.attemptsMax) throw attemptsExhausted(number, ended.error);
      await pause(this.#deps.timers, Math.min(number, pauseMsMax));
    }
  }

  /** Rejects with any error but a conflict. */
  async #runOnce<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<Ended<T>> {
    const protocol = commitProtocols[work.protocol ?? defaultProtocol];
    const attempt = new VersionedAttempt(this.#deps.shards, protocol);
    try {
      const result = await this.#callbacks.run(attempt, work.run, budget.timeoutMs);
      await work.commit(attempt);
      this.#committed(attempt.isOverShards);
      return { kind: 'committed', result };
    } catch (error) {
      const { conflict, isOverShards } = attempt;
      if (conflict === null) throw error;
      if (protocol.isolation === 'snapshot') this.#deps.conflicted?.();
      return { kind: 'conflict', error: conflict, isOverShards };
    } finally {
      attempt.end();
    }
  }
}
