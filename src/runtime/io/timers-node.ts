/** Node's timers, unreferenced: a pending timer does not keep the process alive. */
import type { Timers } from './clock.js';
import {
  clearInterval,
  clearTimeout,
  setImmediate,
  setInterval,
  setTimeout,
} from './real-timers.js';
import { checkDelay, checkPeriod } from './timer-delay.js';

const holdMs = 60_000;

/** Keeps the process alive, as no timer of nodeTimers does, until the returned function is called. */
export function holdProcess(): () => void {
  const timer = setInterval(() => undefined, holdMs);
  return () => clearInterval(timer);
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
