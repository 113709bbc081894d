/**
 * Measures the delay of the event loop by a timer that runs only under load, so that an idle
 * process is not woken. A stall may be measured up to one period short.
 */
import { limits } from '../config/index.ts';
import type { TimerHandle, Timing } from '../io/index.ts';

/** Timers of Node.js are this late on an idle loop. */
const precisionMs = 1;

/** Invariant: the timer runs while a call is open, and never after `close`. */
export class LoopWatch {
  /**
   * The integral over time of the wait until the loop is free, in square milliseconds. Divided by
   * the elapsed time, it is the mean delay of work that arrives at a random moment.
   */
  delayArea = 0;
  readonly #timing: Timing;
  #openCalls = 0;
  /** The timer runs at least until then. */
  #untilMs = 0;
  #lateMs = 0;
  #timer: { readonly handle: TimerHandle; readonly dueMs: number } | 'closed' | null = null;

  constructor(timing: Timing) {
    this.#timing = timing;
  }

  /** A call has begun. Returns the sum of all delays so far, the present one included. */
  enter(nowMs: number): number {
    this.#openCalls++;
    if (this.#timer === null) this.#arm(nowMs);
    return this.#lateMs + this.#overdueMs(nowMs);
  }

  /** A call has ended. Returns like `enter`. */
  leave(nowMs: number): number {
    this.#openCalls--;
    this.keep(nowMs, 0);
    return this.#lateMs + this.#overdueMs(nowMs);
  }

  /** Watches without calls, too: for `ms`, and then as after a call. */
  keep(nowMs: number, ms: number): void {
    this.#untilMs = Math.max(this.#untilMs, nowMs + ms + limits.loopWatchLingerMs);
    if (this.#timer === null) this.#arm(nowMs);
  }

  close(): void {
    if (this.#timer !== null && this.#timer !== 'closed') this.#timer.handle.cancel();
    this.#timer = 'closed';
  }

  #overdueMs(nowMs: number): number {
    if (this.#timer === null || this.#timer === 'closed') return 0;
    return Math.max(0, nowMs - this.#timer.dueMs - precisionMs);
  }

  #arm(nowMs: number): void {
    const handle = this.#timing.timers.after(limits.loopWatchMs, this.#ring);
    this.#timer = { handle, dueMs: nowMs + limits.loopWatchMs };
  }

  readonly #ring = (): void => {
    const nowMs = this.#timing.clock.monotonicMs();
    const lateMs = this.#overdueMs(nowMs);
    this.#lateMs += lateMs;
    this.delayArea += lateMs ** 2 / 2;
    if (this.#openCalls > 0 || nowMs < this.#untilMs) this.#arm(nowMs);
    else this.#timer = null;
  };
}
