/** Backs off from a shortcut that keeps failing: each failure in a row skips twice as many tries. */
export class SkippedTries {
  readonly #skipsMax: number;
  #skips = 0;
  #skipsNext = 0;

  constructor(skipsMax: number) {
    this.#skipsMax = skipsMax;
  }

  mayTry(): boolean {
    if (this.#skips === 0) return true;
    this.#skips--;
    return false;
  }

  succeeded(): void {
    this.#skipsNext = 0;
  }

  failed(): void {
    this.#skips = this.#skipsNext;
    this.#skipsNext = Math.min(2 * this.#skipsNext + 1, this.#skipsMax);
  }
}
