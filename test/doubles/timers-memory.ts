/** Timers that fire while a ManualClock advances, in order of time, then of setting. */
import type { TimerHandle, Timers } from '../../src/runtime/io/time/clock.ts';
import { setImmediate } from '../../src/runtime/io/time/real-timers.ts';
import { checkDelay, checkPeriod } from '../../src/runtime/io/time/timers-node.ts';
import type { ManualClock } from './clock-memory.ts';

export function memoryTimers(clock: ManualClock): Timers {
  return {
    after(delayMs, callback) {
      checkDelay(delayMs);
      return clock.alarmAt(clock.monotonicMs() + delayMs, callback);
    },
    every(periodMs, callback) {
      checkPeriod(periodMs);
      return repeat(clock, periodMs, callback);
    },
    defer: setImmediate,
  };
}

function repeat(clock: ManualClock, periodMs: number, callback: () => void): TimerHandle {
  let dueMs = clock.monotonicMs() + periodMs;
  let alarm = clock.alarmAt(dueMs, ring);
  function ring(): void {
    // Rescheduled before the call, so that the callback can cancel the timer.
    dueMs += periodMs;
    alarm = clock.alarmAt(dueMs, ring);
    callback();
  }
  return { cancel: () => alarm.cancel() };
}
