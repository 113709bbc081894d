/**
 * Decides whether to spin for work that another thread will soon finish. Spinning takes a core;
 * sleeping costs a wake-up. A failed spin skips the next spin, then three, then seven; a successful
 * one resets the count.
 */
const missesMax = 3;

export class AdaptiveSpin {
  #misses = 0;
  #skip = 0;

  /** Whether to spin this time. If true, the caller must call `ended` afterwards. */
  isDue(): boolean {
    if (this.#skip === 0) return true;
    this.#skip--;
    return false;
  }

  ended(found: boolean): void {
    this.#misses = found ? 0 : Math.min(this.#misses + 1, missesMax);
    this.#skip = 2 ** this.#misses - 1;
  }
}
