/**
 * Wall time for irreversible actions. A forward step of the clock is followed once it has lasted a
 * minute, a backward step at once. A resume from sleep looks like a forward step.
 */
import type { Clock } from '../../runtime/io/index.js';

/** How long a step forward must last. */
export const steadyMs = 60_000;
/** A larger gain of the wall clock between two readings counts as a step. */
const gainMsMax = 1_000;

export class SteadyWall {
  readonly #clock: Clock;
  /** The accepted difference of wall time and monotonic time. */
  #offsetMs: number;
  /** Monotonic time when a step forward was first seen, or null. */
  #steppedAtMs: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = clock.wallMs() - clock.monotonicMs();
  }

  /** Milliseconds since 1970. */
  nowMs(): number {
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = this.#clock.wallMs() - monotonicMs;
    if (offsetMs <= this.#offsetMs + gainMsMax) this.#steppedAtMs = null;
    else this.#steppedAtMs ??= monotonicMs;
    const isBelieved = this.#steppedAtMs === null || monotonicMs - this.#steppedAtMs >= steadyMs;
    if (isBelieved) {
      this.#offsetMs = offsetMs;
      this.#steppedAtMs = null;
    }
    return monotonicMs + this.#offsetMs;
  }
}
