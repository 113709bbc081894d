/** A deadline in monotonic time. Clocks differ between machines, so peers receive `leftMs`. */
import type { Clock } from '../../runtime/io/index.ts';

export class Deadline {
  readonly #clock: Clock;
  readonly #atMs: number;

  constructor(clock: Clock, delayMs: number) {
    this.#clock = clock;
    this.#atMs = clock.monotonicMs() + delayMs;
  }

  /** Remaining time, never below 0. */
  get leftMs(): number {
    return Math.max(0, this.#atMs - this.#clock.monotonicMs());
  }

  get isPassed(): boolean {
    return this.leftMs === 0;
  }
}
