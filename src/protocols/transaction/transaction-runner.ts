/**
 * Runs optimistic transactions. A transaction waits for a permit (transaction-permits.ts), and then
 * makes attempts until one commits or its budget is used up. Each attempt has three steps:
 *
 *   1. After a conflict, it waits for a turn on the keys of the previous attempt (retry-turns.ts).
 *   2. It runs the callback, which reads through the attempt and buffers its writes there.
 *   3. It commits, which validates the reads. A first attempt lets the turns on its keys end first.
 *
 * Only `attempt.conflict` decides on a retry, because a callback may catch or replace any error.
 *
 * In a plain store the first attempt begins *lean*, outside of that loop (lean-transactions.ts). If
 * it is upgraded, the loop takes it over at step 2.
 */
import { assert, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Timers } from '../../runtime/io/index.ts';
import type { Attempts, RunningAttempt } from './attempts.ts';
import { type CommitProtocol, commitProtocols, defaultProtocol } from './commit-protocol.ts';
import { type LeanStore, LeanTransactions, type UpgradedExecution } from './lean-transactions.ts';
import type { ResultGroups, ResultReceiver } from './result-groups.ts';
import { noTurn, Retry, RetryTurns, type Turn } from './retry-turns.ts';
import { RunningCallbacks } from './running-callbacks.ts';
import { TransactionPermits } from './transaction-permits.ts';
import type { LeanWork, TransactionBudget, Transactions, TransactionWork } from './transactions.ts';
import type { TurnQueues } from './turn-queues.ts';

export interface TransactionRunnerDeps {
  readonly attempts: Attempts;
  readonly timers: Timers;
  /** Keeps the process alive until the returned function is called. */
  readonly keepAlive: () => () => void;
  /** Absent in clusters, where more groups of results would cost more consensus rounds. */
  readonly groups?: ResultGroups;
  /** Only in a plain store. */
  readonly lean?: LeanStore | undefined;
  /** Called when an attempt under snapshot isolation conflicts. */
  readonly conflicted?: (() => void) | undefined;
}

/** Invariant: the runner keeps the process alive exactly while a transaction is unfinished. */
export class TransactionRunner implements Transactions {
  readonly #deps: TransactionRunnerDeps;
  readonly #permits = new TransactionPermits();
  readonly #turns: RetryTurns;
  readonly #callbacks: RunningCallbacks;
  readonly #lean: LeanTransactions | undefined;
  #unfinished = 0;
  #releaseProcess: () => void = () => undefined;
  #closed: ThemisError | null = null;

  constructor(deps: TransactionRunnerDeps) {
    this.#deps = deps;
    this.#turns = new RetryTurns(deps.attempts, deps.timers, this.#permits);
    this.#callbacks = new RunningCallbacks(deps.timers);
    this.#lean =
      deps.lean &&
      new LeanTransactions(deps.lean, {
        begin: (work, budget) => this.#begin(protocolOf(work), budget, noTurn),
        resume: (work, budget, run) => this.#runAttempts(work, budget, null, run),
        leave: () => this.#leave(),
        pass: (receiver, result) => this.#pass(receiver, result),
      });
  }

  /** The turns of retries, which other commits must respect. */
  get queues(): TurnQueues {
    return this.#turns.queues;
  }

  run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    if (this.#isFull()) return Promise.reject(overloaded(this.#unfinished));
    return this.#runAttempts(work, budget, this.#enter(), null);
  }

  runLean<T>(work: LeanWork<T>, budget: TransactionBudget): boolean {
    if (this.#lean === undefined || this.#closed !== null) return false;
    // Fewer transactions than permits: one is free, and nobody waits for it.
    if (this.#unfinished >= limits.transactionsAtOnce) return false;
    const permitted = this.#enter();
    assert(permitted === null, 'a lean transaction has its permit at once');
    this.#lean.run(work, budget);
    return true;
  }

  async #runAttempts<T>(
    work: TransactionWork<T>,
    budget: TransactionBudget,
    permitted: Promise<void> | null,
    first: UpgradedExecution<T> | null,
  ): Promise<T> {
    if (permitted !== null) await permitted;
    const protocol = protocolOf(work);
    let retry: Retry | null = null;
    try {
      for (let upgraded = first; ; upgraded = null) {
        const busy = retry === null ? work.busyKeys?.() : undefined;
        let turn = noTurn;
        if (retry !== null) turn = await this.#turns.take(retry);
        else if (busy) turn = await this.#turns.takeFirst(busy.shard, busy.keys);
        const hasTurn = turn !== noTurn;
        const attempt = upgraded?.attempt ?? this.#begin(protocol, budget, turn);
        try {
          const result = await this.#runCallback(attempt, work, budget, upgraded);
          const mayWrite = work.isReadOnly?.() !== true;
          const free = mayWrite && !hasTurn ? this.#turns.whenFree(attempt) : null;
          if (free !== null) await free;
          await work.commit(attempt);
          if (!mayWrite || this.#deps.groups === undefined) return result;
          return new Promise((resolve) => this.#pass({ resolve }, result));
        } catch (error) {
          if (attempt.conflict === null) throw error;
          if (protocol.isolation === 'snapshot') this.#deps.conflicted?.();
          if (retry === null) retry = new Retry(attempt, work.busyKeys !== undefined);
          else retry.conflicted(attempt);
          if (retry.number > budget.attemptsMax) throw attemptsExhausted(retry, attempt.conflict);
        } finally {
          attempt.end();
          turn.leave();
        }
      }
    } finally {
      this.#leave();
    }
  }

  /** Aborts the running attempts, except those whose commit is already proposed. */
  close(error = closedMeanwhile()): void {
    this.#lean?.upgradeAll();
    this.#closed = error;
    this.#callbacks.interrupt(error);
  }

  #isFull(): boolean {
    return this.#unfinished >= limits.transactionsAtOnce + limits.transactionsWaitingMax;
  }

  /** Resolves when the transaction has a permit; null if it has one at once. */
  #enter(): Promise<void> | null {
    if (this.#unfinished++ === 0) this.#releaseProcess = this.#deps.keepAlive();
    return this.#permits.acquire();
  }

  #leave(): void {
    assert(this.#unfinished > 0, 'a transaction leaves once');
    this.#permits.release();
    if (--this.#unfinished === 0) this.#releaseProcess();
  }

  #begin(protocol: CommitProtocol, { timeoutMs }: TransactionBudget, turn: Turn): RunningAttempt {
    return this.#deps.attempts.begin({
      protocol,
      timeoutMs,
      shardsBefore: turn.shardsBefore,
      tickets: turn.tickets,
      heldRanges: turn.heldRanges,
      hasTurn: turn !== noTurn,
      proposed: turn.leave,
    });
  }

  #runCallback<T>(
    attempt: RunningAttempt,
    work: TransactionWork<T>,
    { timeoutMs }: TransactionBudget,
    upgraded: UpgradedExecution<T> | null,
  ): Promise<T> {
    if (this.#closed !== null) throw this.#closed;
    const run = () => upgraded?.outcome ?? work.run(attempt);
    return new Promise((resolve, reject) => {
      this.#callbacks.run(attempt, run, timeoutMs, resolve, reject, upgraded?.elapsedMs);
    });
  }

  #pass<T>(receiver: ResultReceiver<T>, result: T): void {
    const { groups } = this.#deps;
    if (groups === undefined) receiver.resolve(result);
    else groups.pass(receiver, result);
  }
}

function protocolOf({ protocol = defaultProtocol }: TransactionWork<unknown>): CommitProtocol {
  return commitProtocols[protocol];
}

function closedMeanwhile(): ThemisError {
  const message = 'The database was closed during the transaction; nothing was written.';
  return new ThemisError('THEMIS_CLOSED', message);
}

function overloaded(unfinished: number): ThemisError {
  const message = `${unfinished} transactions are unfinished; await some of them first.`;
  return new ThemisError('THEMIS_OVERLOADED', message);
}

function attemptsExhausted(retry: Retry, cause: ThemisError): ThemisError {
  const attempts = retry.number - 1;
  const message = retry.isExpiring
    ? `Values that the transaction reads kept expiring during its ${attempts} attempts; it wrote ` +
      'nothing. Round their expiresMs so that they expire together, or let it end sooner.'
    : `Other writes conflicted in each of ${attempts} attempts; the transaction wrote nothing. ` +
      'Retry, or let it read less and end sooner. Inside of it, write through it only.';
  return new ThemisError('THEMIS_TRANSACTION_CONFLICT', message, cause);
}
