/** A condition variable for promises. */
export class Waiters {
  #resolves: (() => void)[] = [];

  /** Resolves with the next `wake`. */
  wait(): Promise<void> {
    return new Promise((resolve) => {
      this.#resolves.push(resolve);
    });
  }

  wake(): void {
    if (this.#resolves.length === 0) return;
    const resolves = this.#resolves;
    this.#resolves = [];
    for (const resolve of resolves) resolve();
  }
}
