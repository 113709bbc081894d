/**
 * Warns of writes that the callback of a transaction makes through the database instead of `tx`.
 * Only a store in memory does this: before Node.js 24 an async context slows every promise of the
 * process, which tests can afford.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { warnOnce } from '../../runtime/base/index.js';
import { quotedKey } from '../level/index.js';

export class WritesBesideTx {
  readonly #context = new AsyncLocalStorage<{ isRunning: boolean }>();
  #callbacks = 0;

  watched<Argument, T>(callback: (tx: Argument) => Promise<T> | T): (tx: Argument) => Promise<T> {
    this.#warn('begins another transaction or an update');
    return async (tx) => {
      // Work that the callback leaves running is no part of it.
      const run = { isRunning: true };
      this.#callbacks++;
      try {
        return await this.#context.run(run, callback, tx);
      } finally {
        run.isRunning = false;
        if (--this.#callbacks === 0) this.#context.disable();
      }
    };
  }

  /** Takes the first key of a write outside of transactions. */
  check(key: Uint8Array | undefined): void {
    if (this.#callbacks > 0) this.#warn(`writes ${key === undefined ? 'a range' : quotedKey(key)}`);
  }

  #warn(what: string): void {
    if (this.#context.getStore()?.isRunning !== true) return;
    const message =
      `The callback of a transaction ${what} through the database. That commits at once, is not ` +
      'rolled back, and may be repeated. Write through tx, or tx.in(sublevel).';
    warnOnce('THEMIS_TRANSACTION_NESTED', message);
  }
}
