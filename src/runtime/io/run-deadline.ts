/**
 * Deadlines in time that the process ran. A debugger, a closed laptop or SIGSTOP stops the process
 * with everybody in it who could have answered; its timers are all due at once when it goes on.
 */
import type { TimerHandle, Timers } from './clock.js';

/** A standstill counts as so many milliseconds at most. */
const stepMs = 250;

/** Timers for limits on the silence of others: each delay is a RunDeadline. */
export function runTimers(timers: Timers): Pick<Timers, 'after'> {
  return { after: (delayMs, passed) => new RunDeadline(timers, delayMs, passed) };
}

export class RunDeadline {
  readonly #timers: Timers;
  readonly #passed: () => void;
  #leftMs: number;
  #timer: TimerHandle;

  constructor(timers: Timers, delayMs: number, passed: () => void = () => undefined) {
    this.#timers = timers;
    this.#passed = passed;
    this.#leftMs = delayMs;
    this.#timer = this.#step();
  }

  get isPassed(): boolean {
    return this.#leftMs <= 0;
  }

  cancel(): void {
    this.#timer.cancel();
  }

  #step(): TimerHandle {
    const delayMs = Math.min(this.#leftMs, stepMs);
    return this.#timers.after(delayMs, () => {
      this.#leftMs -= delayMs;
      if (this.isPassed) this.#passed();
      else this.#timer = this.#step();
    });
  }
}
