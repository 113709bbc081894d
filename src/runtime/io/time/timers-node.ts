/** Node's timers, unreferenced: a pending timer does not keep the process alive. */

import { assert } from '../../base/index.ts';
import type { Runtime, Timers } from './clock.ts';
import { nodeClock } from './clock-node.ts';
import { systemRandom } from './random-seeded.ts';
import {
  clearInterval,
  clearTimeout,
  setImmediate,
  setInterval,
  setTimeout,
} from './real-timers.ts';

const keepAliveTimerMs = 60_000;

/** Keeps the process alive, as no timer of nodeTimers does, until the returned function is called. */
export function keepProcessAlive(): (() => void) & Disposable {
  const timer = setInterval(() => undefined, keepAliveTimerMs);
  const release = (): void => clearInterval(timer);
  release[Symbol.dispose] = release;
  return release;
}

/** The clock, timers and random numbers of this machine. */
export function nodeRuntime(): Runtime {
  return {
    clock: nodeClock(),
    timers: nodeTimers(),
    random: systemRandom(),
    keepAlive: keepProcessAlive,
  };
}

export function nodeTimers(): Timers {
  return {
    after(delayMs, callback) {
      checkDelay(delayMs);
      const timer = setTimeout(callback, delayMs);
      timer.unref();
      return { cancel: () => clearTimeout(timer) };
    },
    every(periodMs, callback) {
      checkPeriod(periodMs);
      const timer = setInterval(callback, periodMs);
      timer.unref();
      return { cancel: () => clearInterval(timer) };
    },
    defer: setImmediate,
  };
}

/** Node fires longer timers at once (after 1 ms), so they are refused: about 24.8 days. */
const timerMsMax = 2 ** 31 - 1;

export function checkDelay(delayMs: number): void {
  assert(delayMs >= 0 && delayMs <= timerMsMax, 'a delay is from 0 to timerMsMax');
}

/** A period below Node's resolution would keep a manual clock from advancing. */
export function checkPeriod(periodMs: number): void {
  assert(periodMs >= 1 && periodMs <= timerMsMax, 'a period is from 1 ms to timerMsMax');
}
