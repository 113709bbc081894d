/**
 * Timers whose periods of a few seconds drift towards whole multiples on the wall clock. The polls
 * of an idle node then share one wake-up, and the probes of all nodes one sync.
 */
import type { Clock, Timers } from './clock.js';

const secondMs = 1_000;
/** Longer periods belong to heavy work, which should stay spread out. */
const periodMsMax = 5_000;
/** The share by which one period may be longer or shorter, whatever the wall clock does. */
const slack = 0.1;

export function alignedTimers(timers: Timers, clock: Pick<Clock, 'wallMs'>): Timers {
  return {
    after: (delayMs, callback) => timers.after(delayMs, callback),
    defer: (task) => timers.defer(task),
    every(periodMs, callback) {
      const isAligned = periodMs > 0 && periodMs <= periodMsMax && periodMs % secondMs === 0;
      if (!isAligned) return timers.every(periodMs, callback);
      const fire = (): void => {
        const lateMs = ((clock.wallMs() + periodMs / 2) % periodMs) - periodMs / 2;
        const shiftMs = Math.sign(lateMs) * Math.min(Math.abs(lateMs), slack * periodMs);
        timer = timers.after(Math.round(periodMs - shiftMs), fire);
        callback();
      };
      let timer = timers.after(periodMs, fire);
      return { cancel: () => timer.cancel() };
    },
  };
}
