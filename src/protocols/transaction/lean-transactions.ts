/**
 * The short way of a transaction in a plain store. It saves the timer, the promises and the
 * recorded writes that the runner's loop of attempts (transaction-runner.ts) needs:
 *
 *   1. The callback runs against a lean attempt (lean-attempt.ts).
 *   2. When it returns, the store proposes its writes in the same tick.
 *   3. The caller gets the result when the writes are durable.
 *
 * Every other course *upgrades* the transaction: the callback reads from the disk, outlasts its
 * tick or throws; a write has changed its reads; or the commit would wait. The runner then adopts
 * the running callback as its first attempt, and does everything else: the timeout, the commit and
 * the retries. The upgrade itself does not run the callback again.
 */
import { assert, Deferred, must } from '../../runtime/base/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import type { RunningAttempt } from './attempts.ts';
import { LeanAttempt, type LeanOwner, type LeanShard } from './lean-attempt.ts';
import type { ResultReceiver } from './result-groups.ts';
import type {
  LeanWork,
  OutcomeReceiver,
  TransactionBudget,
  TransactionWork,
} from './transactions.ts';
import type { TransactionOperation } from './write-set.ts';

/** The services of a plain store. */
export interface LeanStore {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly endOfTurn: (task: () => void) => void;
  readonly shard: () => LeanShard;
  /** Proposes the writes at once. Null if they would have to wait; nothing is written then. */
  readonly commit: (
    operations: readonly TransactionOperation[],
    expiresMs: number,
  ) => Promise<void> | null;
}

/** A run of a callback that began on a lean attempt. */
export interface UpgradedExecution<T> {
  readonly attempt: RunningAttempt;
  /** Settles as the callback does. */
  readonly outcome: Promise<T>;
  /** The part of its timeout that the callback has used. */
  readonly elapsedMs: number;
}

/** The services of the runner. Each lean transaction ends by either `resume` or `leave`. */
export interface LeanRunner {
  /** Returns a new general attempt. */
  begin(work: TransactionWork<unknown>, budget: TransactionBudget): RunningAttempt;
  /** Runs the loop of attempts, with `run` as the first. */
  resume<T>(
    work: TransactionWork<T>,
    budget: TransactionBudget,
    run: UpgradedExecution<T>,
  ): Promise<T>;
  /** Returns the permit of a transaction that has stayed lean. */
  leave(): void;
  /** Delivers the result of a commit: see result-groups.ts. */
  pass<T>(receiver: ResultReceiver<T>, result: T): void;
}

/** Invariant: no attempt stays lean beyond the tick in which it began. */
export class LeanTransactions {
  readonly #store: LeanStore;
  readonly #runner: LeanRunner;
  /** The attempts of this tick. `upgradeAll` is scheduled unless this is empty. */
  #begun: LeanAttempt[] = [];

  constructor(store: LeanStore, runner: LeanRunner) {
    this.#store = store;
    this.#runner = runner;
  }

  /** The caller has a permit. */
  run<T>(work: LeanWork<T>, budget: TransactionBudget): void {
    const transaction = new LeanTransaction(this.#store, this.#runner, work, budget);
    if (this.#begun.push(transaction.attempt) === 1) this.#store.endOfTurn(this.upgradeAll);
    transaction.start();
  }

  /** In a later tick, a callback needs its timer, and the pending index may have dropped writes. */
  readonly upgradeAll = (): void => {
    const begun = this.#begun;
    this.#begun = [];
    for (const attempt of begun) if (attempt.isLean) attempt.upgrade();
  };
}

/** Invariant: the work gets its outcome once, from `#commit` or from the runner's loop. */
class LeanTransaction<T> implements LeanOwner, OutcomeReceiver<T, void> {
  readonly attempt: LeanAttempt;
  readonly #store: LeanStore;
  readonly #runner: LeanRunner;
  readonly #work: LeanWork<T>;
  readonly #budget: TransactionBudget;
  readonly #beganMs: number;
  /** The outcome of the callback, which the runner's loop awaits; null before the upgrade. */
  #outcome: Deferred<T> | null = null;

  constructor(store: LeanStore, runner: LeanRunner, work: LeanWork<T>, budget: TransactionBudget) {
    this.attempt = new LeanAttempt(store.shard(), this);
    this.#store = store;
    this.#runner = runner;
    this.#work = work;
    this.#budget = budget;
    this.#beganMs = store.clock.monotonicMs();
  }

  /** Step 1. The work calls `returned` or `threw` when the callback ends. */
  start(): void {
    try {
      this.#work.call(this.attempt, this);
    } catch (error) {
      this.#failInLoop(error);
    }
  }

  threw(error: unknown): void {
    this.#failInLoop(this.#work.thrown(error));
  }

  returned(given: T): void {
    try {
      // A promise only if the callback has left calls running.
      const result = this.#work.finish(given);
      if (result instanceof Promise) {
        result
          .then((finished: T) => this.#commit(finished))
          .catch((error: unknown) => this.#failInLoop(error));
      } else this.#commit(result);
    } catch (error) {
      this.#failInLoop(error);
    }
  }

  /** Steps 2 and 3. */
  #commit(result: T): void {
    const { attempt } = this;
    const mayCommit = attempt.isLean && attempt.isCurrent;
    const committed = mayCommit && this.#store.commit(attempt.operations, attempt.firstExpiryMs);
    if (!committed) {
      this.#commitInLoop(result);
      return;
    }
    attempt.proposed();
    committed.then(
      () => {
        this.#runner.leave();
        this.#runner.pass(this.#work, result);
      },
      (error: unknown) => {
        this.#runner.leave();
        this.#work.reject(error);
      },
    );
  }

  beginGeneral(): RunningAttempt {
    return this.#runner.begin(this.#work.general(), this.#budget);
  }

  upgraded(attempt: RunningAttempt): void {
    assert(this.#outcome === null, 'a transaction is upgraded once');
    this.#outcome = new Deferred();
    const elapsedMs = this.#store.clock.monotonicMs() - this.#beganMs;
    const run = { attempt, outcome: this.#outcome.promise, elapsedMs };
    this.#runner.resume(this.#work.general(), this.#budget, run).then(
      (result) => this.#work.resolve(result),
      (error: unknown) => this.#work.reject(error),
    );
  }

  #commitInLoop(result: T): void {
    this.attempt.upgrade();
    must(this.#outcome, 'the loop awaits the callback').resolve(result);
  }

  /** The loop decides whether the error is final: after a conflict, the callback runs again. */
  #failInLoop(error: unknown): void {
    this.attempt.upgrade();
    must(this.#outcome, 'the loop awaits the callback').reject(error);
  }
}
