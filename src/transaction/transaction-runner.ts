/**
 * Runs transactions, retrying after a conflict until an attempt commits or the budget of attempts
 * is used up.
 *
 *   attempt 1        does not wait
 *   from attempt 2   takes a turn on the keys that it has touched (transaction-turns.ts)
 *   from attempt 6   takes a place in the queue of each shard's writers and commits there. Later
 *                    writers wait, for a bounded time: plain writes take no turns, and ranges
 *                    have no keys to take them on.
 */
import { assert, ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { Timers } from '../io/index.js';
import { commitProtocols, defaultProtocol } from './commit-protocol.js';
import type { WritePlace } from './common/write-check.js';
import { RunningCallbacks } from './running-callbacks.js';
import { TransactionAttempt } from './transaction-attempt.js';
import type { TransactionShards } from './transaction-shard.js';
import { TransactionTurns } from './transaction-turns.js';
import type { TransactionBudget, Transactions, TransactionWork } from './transactions.js';

export interface TransactionRunnerDeps {
  readonly shards: TransactionShards;
  readonly timers: Timers;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  /** Called when an attempt under snapshot isolation conflicts. */
  readonly conflicted?: () => void;
}

type Work<T> = TransactionWork<T, TransactionAttempt>;

/** Turns that an attempt takes after a conflict. */
interface Turn {
  readonly places: ReadonlyMap<number, WritePlace>;
  readonly leave: () => void;
}

/** State of one transaction across its attempts. */
interface RetryState {
  /** False once it held a place for too long: it may be waiting for a writer that it blocks. */
  mayHoldOthers: boolean;
}

const noPlaces: Turn['places'] = new Map();
const noTurn: Turn = { places: noPlaces, leave: () => undefined };

export class TransactionRunner implements Transactions {
  readonly #deps: TransactionRunnerDeps;
  readonly #turns: TransactionTurns;
  /** Transactions that wait for a free slot, in order. */
  readonly #waiting = new Set<() => void>();
  readonly #callbacks: RunningCallbacks;
  #running = 0;
  #release: () => void = () => undefined;
  #closed: ThemisError | null = null;

  constructor(options: TransactionRunnerDeps) {
    this.#deps = options;
    this.#turns = new TransactionTurns(options.timers);
    this.#callbacks = new RunningCallbacks(options.timers);
  }

  async run<T>(work: Work<T>, budget: TransactionBudget): Promise<T> {
    if (!this.#enter()) await this.#wait();
    const { shards } = this.#deps;
    const pace = { mayHoldOthers: true };
    const protocol = commitProtocols[work.protocol ?? defaultProtocol];
    let before: TransactionAttempt | null = null;
    try {
      for (let number = 1; ; number++) {
        const turn = before === null ? noTurn : await this.#takeTurn(before, number, pace);
        const { places, leave: proposed } = turn;
        const options = { protocol, places, hasTurn: turn !== noTurn, proposed };
        const attempt: TransactionAttempt = new TransactionAttempt(shards, options);
        try {
          if (this.#closed !== null) throw this.#closed;
          const result = await this.#callbacks.run(attempt, work.run, budget.timeoutMs);
          if (before === null && !this.#turns.isEmpty) await this.#turns.before(attempt.keys);
          await work.commit(attempt);
          return result;
        } catch (error) {
          if (attempt.conflict === null) throw error;
          if (protocol.isolation === 'snapshot') this.#deps.conflicted?.();
          if (number >= budget.attemptsMax) throw attemptsExhausted(number, attempt.conflict);
        } finally {
          attempt.end();
          turn.leave();
        }
        before = attempt;
      }
    } finally {
      this.#leave();
    }
  }

  /** Ends the attempts that run, unless their commit is proposed. */
  close(): void {
    const message = 'The database was closed during the transaction; nothing was written.';
    this.#closed = new ThemisError('THEMIS_CLOSED', message);
    this.#callbacks.interrupt(this.#closed);
  }

  /** False when too many transactions run already. */
  #enter(): boolean {
    if (this.#running >= limits.transactionsAtOnce) return false;
    if (this.#running === 0) this.#release = this.#deps.hold();
    this.#running++;
    return true;
  }

  async #wait(): Promise<void> {
    if (this.#waiting.size >= limits.transactionsWaitingMax) {
      const message = `${this.#waiting.size} transactions wait already; await some of them first.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    await new Promise<void>((resolve) => {
      this.#waiting.add(resolve);
    });
  }

  /** Hands the slot to the first waiting transaction. */
  #leave(): void {
    assert(this.#running > 0, 'a transaction that ends was counted');
    const [next] = this.#waiting;
    if (next !== undefined) {
      assert(this.#running === limits.transactionsAtOnce, 'transactions wait only at the limit');
      this.#waiting.delete(next);
      next();
      return;
    }
    this.#running--;
    if (this.#running === 0) this.#release();
  }

  /** Waits for the turn of a transaction that met a conflict. */
  async #takeTurn(before: TransactionAttempt, number: number, pace: RetryState): Promise<Turn> {
    await before.unlocked;
    const end = await this.#turns.take(before.keys);
    const isBeside = number <= limits.optimisticAttemptsMax || !pace.mayHoldOthers;
    if (isBeside) return { places: noPlaces, leave: end };
    try {
      const places = await before.takePlaces();
      const leavePlaces = (): void => {
        for (const place of places.values()) place.leave();
      };
      const timer = this.#deps.timers.after(limits.transactionTurnMs, () => {
        pace.mayHoldOthers = false;
        leavePlaces();
      });
      const leave = (): void => {
        timer.cancel();
        leavePlaces();
        end();
      };
      return { places, leave };
    } catch (error) {
      end();
      throw error;
    }
  }
}

export function attemptsExhausted(attempts: number, cause: ThemisError): ThemisError {
  const message =
    `Other writes conflicted in each of ${attempts} attempts; nothing was written. Retry, or ` +
    'let the transaction read less and end sooner. Inside of it, write through it only.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, cause);
}
