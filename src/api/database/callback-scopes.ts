/**
 * Tracks the code that certainly belongs to the callback of a transaction: up to its first `await`,
 * and from each `await` of a method of `tx` up to the next one.
 *
 * An async context would reach further, but also into the jobs of other callers that a shared queue
 * runs after one of the callback. Before Node.js 24 it also slows every promise of the process.
 */

import type { Attempt, Transactions } from '../../protocols/transaction/index.js';
import { ThemisError } from '../../runtime/base/index.js';

const tick = Promise.resolve();
const ignore = (): void => undefined;

let current: CallbackScope | null = null;

const leave = (): void => {
  current = null;
};

/**
 * Returns the scope of the caller, for a transaction that it begins. Throws
 * THEMIS_TRANSACTION_NESTED, unless the transactions around it are of other stores.
 */
export function outerScope(transactions: Transactions): CallbackScope | null {
  for (let scope = current; scope !== null; scope = scope.outer) {
    if (scope.transactions !== transactions || !scope.attempt.isOpen) continue;
    const message =
      'A transaction was begun inside of another one; read and write with the one that is there.';
    throw new ThemisError('THEMIS_TRANSACTION_NESTED', message);
  }
  return current;
}

export class CallbackScope {
  readonly transactions: Transactions;
  readonly attempt: Attempt;
  readonly outer: CallbackScope | null;
  /** The last error that a method of `tx` gave to the callback. */
  failure: unknown = null;

  constructor(transactions: Transactions, attempt: Attempt, outer: CallbackScope | null) {
    this.transactions = transactions;
    this.attempt = attempt;
    this.outer = outer;
  }

  run<T>(callback: () => T): T {
    const before = current;
    current = this;
    try {
      return callback();
    } finally {
      current = before;
    }
  }

  /**
   * The outcome of `work`, whose continuations run in this scope: settling a promise queues them
   * back to back, here between two microtasks that enter and leave it.
   *
   * A rejection counts as handled: a conflict rejects calls that the callback has not awaited yet,
   * and the runner gets it anyway.
   */
  resuming<T>(work: Promise<T>): Promise<T> {
    const outcome = new Promise<T>((resolve, reject) => {
      work.then(
        (value) => this.#around(resolve, value),
        (error: unknown) => {
          outcome.catch(ignore);
          this.failure = error;
          this.#around(reject, error);
        },
      );
    });
    return outcome;
  }

  #around<T>(settle: (result: T) => void, result: T): void {
    void tick.then(this.#enter);
    settle(result);
    void tick.then(leave);
  }

  readonly #enter = (): void => {
    current = this;
  };
}
