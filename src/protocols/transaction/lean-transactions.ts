/**
 * Runs the first attempts of a plain store's transactions as lean attempts (lean-attempt.ts). A
 * transaction that stays lean proposes its writes in the tick in which its callback ends. After an
 * upgrade, the runner's loop of attempts awaits the same run of the callback.
 */
import { assert, Deferred, must } from '../../runtime/base/index.js';
import type { Clock } from '../../runtime/io/index.js';
import type { RunningAttempt } from './attempts.js';
import { LeanAttempt, type LeanShard } from './lean-attempt.js';
import type { ResultReceiver } from './result-groups.js';
import type { LeanWork, TransactionBudget, TransactionWork } from './transactions.js';
import type { TransactionOperation } from './write-set.js';

/** The services of a plain store. */
export interface LeanStore {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly endOfTurn: (task: () => void) => void;
  readonly shard: () => LeanShard;
  /** See `ImmediateWrites.commit`. */
  readonly commit: (
    operations: readonly TransactionOperation[],
    expiresMs: number,
  ) => Promise<void> | null;
}

/** A first attempt whose callback was started as a lean one. */
export interface UpgradedRun<T> {
  readonly attempt: RunningAttempt;
  readonly outcome: Promise<T>;
  /** The part of its timeout that the callback has used. */
  readonly elapsedMs: number;
}

/** The services of the runner. Each lean transaction ends by either `resume` or `leave`. */
export interface LeanRunner {
  begin(work: TransactionWork<unknown>, budget: TransactionBudget): RunningAttempt;
  resume<T>(work: TransactionWork<T>, budget: TransactionBudget, run: UpgradedRun<T>): Promise<T>;
  leave(): void;
  pass<T>(receiver: ResultReceiver<T>, result: T): void;
}

/** Invariant: every lean attempt is in `#begun`, whose upgrade is scheduled unless it is empty. */
export class LeanTransactions {
  readonly store: LeanStore;
  readonly runner: LeanRunner;
  #begun: LeanAttempt[] = [];

  constructor(store: LeanStore, runner: LeanRunner) {
    this.store = store;
    this.runner = runner;
  }

  /** The caller has a permit. */
  run<T>(work: LeanWork<T>, budget: TransactionBudget): void {
    const transaction = new LeanTransaction(this, work, budget);
    if (this.#begun.push(transaction) === 1) this.store.endOfTurn(this.upgradeAll);
    transaction.start();
  }

  /** In a later tick, a callback needs its timer, and the pending index may have dropped writes. */
  readonly upgradeAll = (): void => {
    const begun = this.#begun;
    this.#begun = [];
    for (const attempt of begun) {
      if (attempt.isLean) attempt.upgrade();
      assert(!attempt.isLean, 'no attempt stays lean beyond its tick');
    }
  };
}

class LeanTransaction<T> extends LeanAttempt {
  readonly #host: LeanTransactions;
  readonly #work: LeanWork<T>;
  readonly #budget: TransactionBudget;
  readonly #beganMs: number;
  /** The outcome of the callback, for the runner's loop; null before the upgrade. */
  #outcome: Deferred<T> | null = null;

  constructor(host: LeanTransactions, work: LeanWork<T>, budget: TransactionBudget) {
    super(host.store.shard());
    this.#host = host;
    this.#work = work;
    this.#budget = budget;
    this.#beganMs = host.store.clock.monotonicMs();
  }

  start(): void {
    try {
      this.#work.call(this, this);
    } catch (error) {
      this.#handOver().reject(error);
    }
  }

  protected beginGeneral(adopt: (general: RunningAttempt) => void): RunningAttempt {
    const { runner, store } = this.#host;
    const work = this.#work;
    const general = work.general();
    const attempt = runner.begin(general, this.#budget);
    this.#outcome = new Deferred();
    adopt(attempt);
    const elapsedMs = store.clock.monotonicMs() - this.#beganMs;
    const run = { attempt, outcome: this.#outcome.promise, elapsedMs };
    runner.resume(general, this.#budget, run).then(
      (result) => work.resolve(result),
      (error: unknown) => work.reject(error),
    );
    return attempt;
  }

  threw(error: unknown): void {
    this.#handOver().reject(this.#work.thrown(error));
  }

  returned(given: T): void {
    try {
      const result = this.#work.finish(given);
      if (!(result instanceof Promise)) this.#commit(result);
      else {
        result
          .then((finished: T) => this.#commit(finished))
          .catch((error: unknown) => this.#handOver().reject(error));
      }
    } catch (error) {
      this.#handOver().reject(error);
    }
  }

  #commit(result: T): void {
    const { runner, store } = this.#host;
    const mayCommit = this.isLean && this.isCurrent;
    const committed = mayCommit ? store.commit(this.operations, this.firstExpiryMs) : null;
    if (committed === null) {
      this.#handOver().resolve(result);
      return;
    }
    this.proposed();
    committed.then(
      () => {
        runner.leave();
        runner.pass(this.#work, result);
      },
      (error: unknown) => {
        runner.leave();
        this.#work.reject(error);
      },
    );
  }

  #handOver(): Deferred<T> {
    this.upgrade();
    return must(this.#outcome, 'the upgrade has made the outcome');
  }
}
