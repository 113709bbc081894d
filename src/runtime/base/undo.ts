/** Steps to take back, newest first: when opening fails half way, and when a store shuts down. */
export class Undo {
  readonly #steps: (() => Promise<void>)[] = [];

  add(step: () => Promise<void>): void {
    this.#steps.push(step);
  }

  /** Takes every step after a failure that the caller throws: it is the cause of further ones. */
  async runAfterFailure(): Promise<void> {
    await this.run().catch(() => undefined); // The caller throws their cause.
  }

  /** Takes every step, also when one fails; then throws the first failure. */
  async run(): Promise<void> {
    const failures: unknown[] = [];
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      try {
        await step();
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  }
}
