/**
 * Runs the first attempts of a plain store's transactions as lean attempts (lean-attempt.ts). A
 * transaction that stays lean proposes its writes in the tick in which its callback ends. After an
 * upgrade, the runner's loop of attempts awaits the same run of the callback.
 */
import { Deferred } from '../../runtime/base/index.js';
import type { Clock } from '../../runtime/io/index.js';
import type { RunningAttempt } from './attempts.js';
import { LeanAttempt, type LeanShard } from './lean-attempt.js';
import type { TransactionBudget, TransactionWork } from './transactions.js';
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
  pass<T>(resolve: (result: T) => void, result: T): void;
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
  run<T>(work: TransactionWork<T>, budget: TransactionBudget): Promise<T> {
    return new Promise((resolve, reject) => {
      const transaction = new LeanTransaction(this, work, budget, resolve, reject);
      if (this.#begun.push(transaction) === 1) this.store.endOfTurn(this.upgradeAll);
      transaction.start();
    });
  }

  /** In a later tick, a callback needs its timer, and the pending index may have dropped writes. */
  readonly upgradeAll = (): void => {
    const begun = this.#begun;
    this.#begun = [];
    for (const attempt of begun) if (attempt.isLean) attempt.upgrade();
  };
}

class LeanTransaction<T> extends LeanAttempt {
  readonly #host: LeanTransactions;
  readonly #work: TransactionWork<T>;
  readonly #budget: TransactionBudget;
  readonly #resolve: (result: T) => void;
  readonly #reject: (error: unknown) => void;
  readonly #beganMs: number;
  /** The outcome of the callback, for the runner's loop; null before the upgrade. */
  #outcome: Deferred<T> | null = null;

  constructor(
    host: LeanTransactions,
    work: TransactionWork<T>,
    budget: TransactionBudget,
    resolve: (result: T) => void,
    reject: (error: unknown) => void,
  ) {
    super(host.store.shard());
    this.#host = host;
    this.#work = work;
    this.#budget = budget;
    this.#resolve = resolve;
    this.#reject = reject;
    this.#beganMs = host.store.clock.monotonicMs();
  }

  start(): void {
    const threw = (error: unknown): void => {
      this.upgrade();
      this.#outcome?.reject(error);
    };
    try {
      this.#work.run(this).then((result) => {
        try {
          this.#returned(result);
        } catch (error) {
          threw(error);
        }
      }, threw);
    } catch (error) {
      threw(error);
    }
  }

  protected beginGeneral(adopt: (general: RunningAttempt) => void): RunningAttempt {
    const { runner, store } = this.#host;
    const attempt = runner.begin(this.#work, this.#budget);
    this.#outcome = new Deferred();
    adopt(attempt);
    const elapsedMs = store.clock.monotonicMs() - this.#beganMs;
    const run = { attempt, outcome: this.#outcome.promise, elapsedMs };
    runner.resume(this.#work, this.#budget, run).then(this.#resolve, this.#reject);
    return attempt;
  }

  #returned(result: T): void {
    const { runner, store } = this.#host;
    const mayCommit = this.isLean && this.isCurrent;
    const committed = mayCommit ? store.commit(this.operations, this.firstExpiryMs) : null;
    if (committed === null) {
      this.upgrade();
      this.#outcome?.resolve(result);
      return;
    }
    this.proposed();
    committed.then(
      () => {
        runner.leave();
        runner.pass(this.#resolve, result);
      },
      (error: unknown) => {
        runner.leave();
        this.#reject(error);
      },
    );
  }
}
