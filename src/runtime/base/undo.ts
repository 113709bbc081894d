import { harmless } from './harmless.ts';

/** Cleanup steps, run newest first: when an open fails halfway, and when a store shuts down. */
export class Undo {
  readonly #steps: (() => Promise<void>)[] = [];

  add(step: () => Promise<void>): void {
    this.#steps.push(step);
  }

  /** Runs every step and ignores their errors, since the caller throws the original failure. */
  async runAfterFailure(): Promise<void> {
    await this.run().catch(harmless('the caller throws the original failure'));
  }

  /** Runs every step, even after one fails, and then throws the first failure. */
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
