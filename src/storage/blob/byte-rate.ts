/** Limits a rate of bytes, without bursts. */
import type { Clock, TimerHandle, Timers } from '../../runtime/io/index.js';

/** A timer cannot be much longer. What remains of a wait is added to the next. */
const waitMsMax = 24 * 86_400_000;

export class ByteRate {
  readonly #clock: Clock;
  readonly #timers: Timers;
  #dueMs = 0;
  #waiting: { readonly timer: TimerHandle; readonly go: () => void } | null = null;

  constructor(clock: Clock, timers: Timers) {
    this.#clock = clock;
    this.#timers = timers;
  }

  /** Resolves when the bytes are within the rate. Concurrent calls share it. */
  async take(bytes: number, bytesPerSecond: number): Promise<void> {
    const now = this.#clock.monotonicMs();
    this.#dueMs = Math.max(now, this.#dueMs) + (bytes * 1000) / bytesPerSecond;
    const delayMs = this.#dueMs - now;
    // Timers are too coarse for less than a millisecond.
    if (delayMs < 1) return;
    await new Promise<void>((resolve) => {
      const timer = this.#timers.after(Math.min(delayMs, waitMsMax), resolve);
      this.#waiting = { timer, go: resolve };
    });
    this.#waiting = null;
  }

  /** Ends the current wait. */
  release(): void {
    this.#waiting?.timer.cancel();
    this.#waiting?.go();
    this.#waiting = null;
    this.#dueMs = 0;
  }
}
