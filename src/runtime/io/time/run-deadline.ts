/**
 * Deadlines that count only the time in which the process ran. A debugger, a suspend or SIGSTOP
 * also pauses the in-process peers that would have answered, and afterwards all timers fire at
 * once.
 */
import type { TimerHandle, Timers } from './clock.ts';

/** A pause of the process counts as this many milliseconds at most. */
const stepMs = 250;

/** Timers for timeouts of peers: each delay is a RunDeadline. */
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
