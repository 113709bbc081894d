/**
 * Wall time for what cannot be taken back. A clock that is set forward is followed when that has
 * lasted a minute; one that is set back, at once. A machine that slept looks like the former.
 */
import type { Clock } from '../io/index.js';

/** How long a step forward must last. */
export const steadyMs = 60_000;
/** Between two readings the wall clock may gain so much without being set. */
const gainMsMax = 1_000;

export class SteadyWall {
  readonly #clock: Clock;
  /** Wall time minus monotonic time, as it is believed. */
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
