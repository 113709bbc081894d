/**
 * Orders the retries of conflicting transactions within this process. After a conflict, a
 * transaction takes a turn on the keys that it touched. Later turns on any of these keys wait until
 * that turn ends, and first attempts wait before they commit.
 *
 * Invariants:
 * - A turn joins the queues of all its keys at once, so turns cannot deadlock.
 * - A turn ends after `transactionTurnMs` at the latest.
 */
import { Deferred, KeyOrder } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Timers } from '../../runtime/io/index.js';

export class TransactionTurns {
  readonly #timers: Timers;
  readonly #order = new KeyOrder();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get isEmpty(): boolean {
    return this.#order.isEmpty;
  }

  /** Resolves when earlier turns on these keys have ended; null when there is none. */
  before(names: readonly string[]): Promise<unknown> | null {
    return this.#order.before(names);
  }

  /** Resolves when it is this transaction's turn, with the function that ends it. */
  async take(names: readonly string[]): Promise<() => void> {
    const before = this.#order.before(names);
    const { promise: ended, resolve: end } = new Deferred();
    this.#order.enter(names, ended);
    await before;
    const timer = this.#timers.after(limits.transactionTurnMs, end);
    return () => {
      timer.cancel();
      end();
    };
  }
}
