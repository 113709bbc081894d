/**
 * Calls that need the database open until they end, so `close` waits for them: transactions, and
 * calls that wait for the postopen hook of a sublevel.
 */

import { closingError, Waiters } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { keepProcessAlive, type Timers } from '../../runtime/io/index.ts';
import { throwWithCaller } from './coded-errors.ts';

/** Invariant: while a close is waiting, no new transaction begins, and later closes join it. */
export class RunningCalls {
  readonly #timers: Timers;
  readonly #onNone = new Waiters();
  #count = 0;
  #closing: Promise<void> | null = null;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** A `close` that had to wait for calls and has not ended; otherwise null. */
  get closing(): Promise<void> | null {
    return this.#closing;
  }

  /** Rejects with THEMIS_CLOSED after `close` was called. */
  begin<T>(transaction: () => Promise<T>): Promise<T> {
    if (this.#closing === null) return this.run(transaction);
    return Promise.reject(closingError());
  }

  run<T>(call: () => Promise<T>): Promise<T> {
    this.#count++;
    try {
      return call().then(this.#returned, this.#threw);
    } catch (error) {
      return Promise.reject(error).catch(this.#threw);
    }
  }

  readonly #returned = <T>(result: T): T => {
    if (--this.#count === 0) this.#onNone.wake();
    return result;
  };

  readonly #threw = (error: unknown): never => throwWithCaller(this.#returned(error));

  /**
   * Calls `close` when the calls have ended. A callback may itself wait for the close, so
   * transactions that are left after `closeStalledMs` fail with THEMIS_CLOSED. The writes of
   * modules get more time: `drain` waits for as long as they advance.
   */
  close(close: () => Promise<void>, drain?: () => unknown): Promise<void> {
    if (this.#closing === null && this.#count === 0) return close();
    this.#closing ??= this.#ended(drain)
      .then(close)
      .finally(() => {
        this.#closing = null;
      });
    return this.#closing;
  }

  async #ended(drain: (() => unknown) | undefined): Promise<void> {
    const release = keepProcessAlive();
    const timer = this.#timers.after(limits.closeStalledMs, () => this.#onNone.wake());
    await this.#onNone.wait();
    timer.cancel();
    if (this.#count > 0) await drain?.();
    release();
  }
}
