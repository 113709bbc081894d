/**
 * Time by the globals `Date` and `setTimeout`, which test runners fake: the opposite of
 * real-timers.ts. Fakes may come and go while timers are pending. The next use notices that, and
 * moves the timers over with their remaining delays.
 */
import { scheduler } from 'node:timers/promises';
import type { Clock, TimerHandle, Timers, Timing } from './clock.ts';
import { queueMicrotask } from './real-timers.ts';
import { checkDelay, checkPeriod } from './timers-node.ts';

interface PendingTimer {
  readonly dueMs: number;
  readonly callback: () => void;
  handle?: ReturnType<typeof setTimeout>;
}

export function globalTiming(): Timing {
  const time = new GlobalTime();
  return { clock: time, timers: time };
}

/**
 * Invariant: every pending timer is set with `#setTimeout`. Timers of earlier fakes are left to
 * fire without effect, because node:test clears the wrong timer for a stale handle.
 */
class GlobalTime implements Clock, Timers {
  readonly #pending = new Set<PendingTimer>();
  #setTimeout = setTimeout;
  #now = Date.now;
  #lastWallMs = Date.now();
  #elapsedMs = 0;

  /** The sum of the forward steps of `Date`: node:test fakes no monotonic clock. */
  monotonicMs(): number {
    const wallMs = Date.now();
    const isSwitched = this.#setTimeout !== setTimeout || this.#now !== Date.now;
    if (!isSwitched) this.#elapsedMs += Math.max(0, wallMs - this.#lastWallMs);
    this.#lastWallMs = wallMs;
    if (isSwitched) {
      this.#setTimeout = setTimeout;
      this.#now = Date.now;
      for (const timer of this.#pending) this.#set(timer);
    }
    return this.#elapsedMs;
  }

  wallMs(): number {
    this.monotonicMs();
    return this.#lastWallMs;
  }

  after(delayMs: number, callback: () => void): TimerHandle {
    checkDelay(delayMs);
    const timer: PendingTimer = { dueMs: this.monotonicMs() + delayMs, callback };
    this.#pending.add(timer);
    this.#set(timer);
    return {
      cancel: () => {
        this.monotonicMs();
        if (this.#pending.delete(timer)) clearTimeout(timer.handle);
      },
    };
  }

  every(periodMs: number, callback: () => void): TimerHandle {
    checkPeriod(periodMs);
    const fire = (): void => {
      timer = this.after(periodMs, fire);
      callback();
    };
    let timer = this.after(periodMs, fire);
    return { cancel: () => timer.cancel() };
  }

  defer(task: () => void): void {
    nextTurn(task);
  }

  #set(timer: PendingTimer): void {
    const fire = (): void => {
      const nowMs = this.monotonicMs();
      if (timer.handle !== handle || !this.#pending.delete(timer)) return;
      // Timers may be faked without `Date`.
      this.#elapsedMs = Math.max(nowMs, timer.dueMs);
      timer.callback();
    };
    const handle = setTimeout(fire, Math.ceil(Math.max(0, timer.dueMs - this.#elapsedMs)));
    // The timers of jsdom are numbers.
    handle.unref?.();
    timer.handle = handle;
  }
}

/** No test runner fakes `scheduler.yield`, not even one that starts before this module loads. */
function nextTurn(task: () => void): void {
  void scheduler.yield().then(task);
}

/** Microtasks in one turn of the event loop; a call takes a few. */
const burstTasksMax = 256;

/**
 * Runs tasks as microtasks, so that a call ends before a fake clock fires its next timer. After a
 * burst a task waits for the next turn, so that a loop of calls does not starve the event loop.
 */
export function eagerDefer(): (task: () => void) => void {
  let tasks = 0;
  const reset = (): void => {
    tasks = 0;
  };
  return (task) => {
    if (tasks++ === 0) nextTurn(reset);
    if (tasks <= burstTasksMax) queueMicrotask(task);
    else nextTurn(task);
  };
}
