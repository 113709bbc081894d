/**
 * Turns of transactions that met a conflict. The first attempt of a transaction does not wait.
 * After a conflict it takes a turn on the keys that it has touched: later turns on any of them wait
 * for its end, and so do first attempts before they commit there. A turn enters all of its keys at
 * once, so there is no deadlock, and expires after a timeout.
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
