/** Time as a node sees it: a rate of its own, and pauses in which nothing rings. */
import type { Clock, TimerHandle, Timers } from '../../src/runtime/io/index.ts';
import type { Scheduler } from './scheduler.ts';

export class SimClock implements Clock {
  readonly #scheduler: Scheduler;
  readonly #rate: number;
  readonly #startMs: number;
  #wallOffsetMs: number;
  /** Nothing of this node runs before. */
  pausedUntilMs = 0;

  constructor(scheduler: Scheduler, rate: number, wallOffsetMs: number) {
    this.#scheduler = scheduler;
    this.#rate = rate;
    this.#startMs = scheduler.nowMs;
    this.#wallOffsetMs = wallOffsetMs;
  }

  monotonicMs(): number {
    return (this.#scheduler.nowMs - this.#startMs) * this.#rate;
  }

  wallMs(): number {
    return 1_700_000_000_000 + this.#wallOffsetMs + this.#scheduler.nowMs;
  }

  /** Somebody sets the wall clock. */
  stepWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  /** Runs a task of this node, now or when its pause is over. */
  whenAwake(task: () => void): void {
    const { nowMs } = this.#scheduler;
    if (nowMs >= this.pausedUntilMs) task();
    else this.#scheduler.after(this.pausedUntilMs - nowMs, () => this.whenAwake(task));
  }

  /** Timers of one life of the node: they stop ringing when `isAlive` no longer holds. */
  timers(isAlive: () => boolean): Timers {
    const after = (delayMs: number, callback: () => void): TimerHandle => {
      // The scheduler has a cancelled timer until it is due, and would retain what it refers to.
      let task: (() => void) | null = callback;
      const ring = (): void => {
        if (this.#scheduler.nowMs < this.pausedUntilMs) this.whenAwake(ring);
        else if (task !== null && isAlive()) task();
      };
      const planned = this.#scheduler.after(delayMs / this.#rate, ring);
      return {
        cancel: () => {
          planned.isCancelled = true;
          task = null;
        },
      };
    };
    return {
      after,
      every: (periodMs, callback) => repeat(after, periodMs, callback),
      defer: (task) => void after(0, task),
    };
  }
}

function repeat(after: Timers['after'], periodMs: number, callback: () => void): TimerHandle {
  let handle = after(periodMs, ring);
  function ring(): void {
    handle = after(periodMs, ring);
    callback();
  }
  return { cancel: () => handle.cancel() };
}
