/** The semaphore that bounds how many transactions of a runner run at once. */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

type PermitQueue = Set<() => void>;

/** Invariant: transactions wait only while all `transactionsAtOnce` permits are taken. */
export class TransactionPermits {
  readonly #starting: PermitQueue = new Set();
  /** Transactions that return from `releaseDuring`. They go first: others wait for their keys. */
  readonly #returning: PermitQueue = new Set();
  #taken = 0;

  /** Resolves when the caller has a permit; null if one was free. */
  acquire(): Promise<void> | null {
    return this.#acquire(this.#starting);
  }

  /** Hands the permit to the first waiting transaction. */
  release(): void {
    assert(this.#taken > 0, 'a released permit was taken');
    const queue = this.#returning.size > 0 ? this.#returning : this.#starting;
    const [next] = queue;
    if (next === undefined) {
      this.#taken--;
      return;
    }
    assert(this.#taken === limits.transactionsAtOnce, 'a transaction waits only without a permit');
    queue.delete(next);
    next();
  }

  /** Frees the permit during a wait, so that the waiters for one key cannot take all permits. */
  releaseDuring<T>(wait: Promise<T>): Promise<T> {
    this.release();
    return wait.finally(() => this.#acquire(this.#returning));
  }

  #acquire(queue: PermitQueue): Promise<void> | null {
    if (this.#taken === limits.transactionsAtOnce) {
      return new Promise((resolve) => queue.add(resolve));
    }
    this.#taken++;
    return null;
  }
}
