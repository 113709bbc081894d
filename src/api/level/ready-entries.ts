/**
 * Speeds up `for await`: an entry that is already in memory is returned without a generator step.
 */

export class ReadyEntries<T> implements AsyncIterableIterator<T> {
  readonly #generator: AsyncGenerator<T, void, unknown>;
  readonly #take: () => T | undefined;
  /** Steps of the generator that have not settled; later entries must not overtake them. */
  #steps = 0;
  /** A generator that has not started would not close its iterator on `return`. */
  #hasStarted = false;

  /** `take` returns the next entry, or undefined to leave it to abstract-level's generator. */
  constructor(generator: AsyncGenerator<T, void, unknown>, take: () => T | undefined) {
    this.#generator = generator;
    this.#take = take;
  }

  next(): Promise<IteratorResult<T, void>> {
    const value = this.#hasStarted && this.#steps === 0 ? this.#take() : undefined;
    if (value === undefined) return this.#step(this.#generator.next());
    return Promise.resolve({ value, done: false });
  }

  return(): Promise<IteratorResult<T, void>> {
    return this.#step(this.#generator.return());
  }

  throw(error: unknown): Promise<IteratorResult<T, void>> {
    return this.#step(this.#generator.throw(error));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #step(step: Promise<IteratorResult<T, void>>): Promise<IteratorResult<T, void>> {
    this.#steps++;
    try {
      const result = await step;
      this.#hasStarted = result.done !== true;
      return result;
    } finally {
      this.#steps--;
    }
  }
}
