/**
 * Runs optimistic transactions. A transaction waits for a permit (transaction-permits.ts), and then
 * makes attempts until one commits or its budget is used up. Each attempt has three steps:
 *
 *   1. After a conflict, it waits for a turn on the keys of the previous attempt (retry-turns.ts).
 *   2. It runs the callback, which reads through the attempt and buffers its writes there.
 *   3. It commits, which validates the reads. A first attempt lets the turns on its keys end first.
 *
 * Only `attempt.conflict` decides on a retry, because a callback may catch or replace any error.
 */
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Timers } from '../../runtime/io/index.js';
import type { Attempts } from './attempts.js';
import { commitProtocols, defaultProtocol } from './commit-protocol.js';
import type { ResultGroups } from './result-groups.js';
import { noTurn, Retry, RetryTurns, type Turn } from './retry-turns.js';
import { RunningCallbacks } from './running-callbacks.js';
import { TransactionPermits } from './transaction-permits.js';
import type { TransactionBudget, Transactions, TransactionWork } from './transactions.js';

export interface TransactionRunnerDeps {
  readonly attempts: Attempts;
  readonly timers: Timers;
  /** Keeps the process alive until the returned function is called. */
  readonly hold: () => () => void;
  /** Absent in clusters, where more groups of results would cost more consensus rounds. */
  readonly groups?: ResultGroups;
  /** Called when an attempt under snapshot isolation conflicts. */
  readonly conflicted?: (() => void) | undefined;
}

/** Invariant: the runner keeps the process alive exactly while a transaction is unfinished. */
export class TransactionRunner implements Transactions {
  readonly #deps: TransactionRunnerDeps;
  readonly #permits = new TransactionPermits();
  readonly #turns: RetryTurns;
  readonly #callbacks: RunningCallbacks;
  #unfinished = 0;
  #releaseProcess: () => void = () => undefined;
  #closed: ThemisError | null = null;

  constructor(deps: TransactionRunnerDeps) {
    this.#deps = deps;
    this.#turns = new RetryTurns(deps.attempts, deps.timers, this.#permits);
    this.#callbacks = new RunningCallbacks(deps.timers);
  }

  /** Whether a retry has a turn on one of these keys, which other commits must respect. */
  hasTurnOn(operations: readonly { readonly key: Uint8Array }[]): boolean {
    return this.#turns.hasTurnOn(operations);
  }

  async run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    this.#admit();
    const permitted = this.#permits.acquire();
    if (permitted !== null) await permitted;
    const { attempts, groups } = this.#deps;
    const { timeoutMs, attemptsMax } = budget;
    const protocol = commitProtocols[work.protocol ?? defaultProtocol];
    let retry: Retry | null = null;
    try {
      for (;;) {
        const turn: Turn = retry === null ? noTurn : await this.#turns.take(retry);
        const hasTurn = turn !== noTurn;
        const attempt = attempts.begin({
          protocol,
          timeoutMs,
          shardsBefore: turn.shardsBefore,
          tickets: turn.tickets,
          heldRanges: turn.heldRanges,
          hasTurn,
          proposed: turn.leave,
        });
        try {
          if (this.#closed !== null) throw this.#closed;
          const result = await this.#callbacks.run(attempt, work.run, timeoutMs);
          const mayWrite = work.isReadOnly?.() !== true;
          const free = mayWrite && !hasTurn ? this.#turns.whenFree(attempt) : null;
          if (free !== null) await free;
          await work.commit(attempt);
          return mayWrite && groups !== undefined ? groups.pass(result) : result;
        } catch (error) {
          if (attempt.conflict === null) throw error;
          if (protocol.isolation === 'snapshot') this.#deps.conflicted?.();
          if (retry === null) retry = new Retry(attempt);
          else retry.conflicted(attempt);
          if (retry.number > attemptsMax) throw attemptsExhausted(retry, attempt.conflict);
        } finally {
          attempt.end();
          turn.leave();
        }
      }
    } finally {
      this.#permits.release();
      if (--this.#unfinished === 0) this.#releaseProcess();
    }
  }

  /** Aborts the running attempts, except those whose commit is already proposed. */
  close(): void {
    const message = 'The database was closed during the transaction; nothing was written.';
    this.#closed = new ThemisError('THEMIS_CLOSED', message);
    this.#callbacks.interrupt(this.#closed);
  }

  #admit(): void {
    if (this.#unfinished >= limits.transactionsAtOnce + limits.transactionsWaitingMax) {
      const message = `${this.#unfinished} transactions are unfinished; await some of them first.`;
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    if (this.#unfinished++ === 0) this.#releaseProcess = this.#deps.hold();
  }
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
