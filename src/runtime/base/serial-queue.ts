/** Runs tasks one at a time: each starts when the previous one has resolved or rejected. */
export class SerialQueue {
  #last: Promise<unknown> = Promise.resolve();

  take<T>(work: () => Promise<T>): Promise<T> {
    const done = this.#last.then(work);
    // The caller gets the failure.
    this.#last = done.catch(() => undefined);
    return done;
  }

  /** Resolves when all tasks queued so far have ended. */
  async ended(): Promise<void> {
    await this.#last;
  }
}
