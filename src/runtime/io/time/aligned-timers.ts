/**
 * Timers whose periods of a few seconds drift towards whole multiples on the wall clock. The polls
 * of an idle node then share one wake-up, and the probes of all nodes one sync.
 *
 * While the event loop is busy, the periods drift apart instead: polls that run together would
 * delay every call in flight, on all nodes at once.
 */
import type { Clock, Timers } from './clock.ts';
import { loopBusyMs } from './clock-node.ts';
import type { RandomStream } from './random.ts';
import { systemRandom } from './random-seeded.ts';

const secondMs = 1_000;
/** Longer periods belong to heavy work, which should stay spread out. */
const periodMsMax = 5_000;
/** The share by which one period may be longer or shorter, whatever the wall clock does. */
const slack = 0.1;
/** A loop is busy if it works for more than this share of a period. */
const idleShareMax = 0.05;

export function alignedTimers(
  timers: Timers,
  clock: Pick<Clock, 'wallMs'>,
  busyMs: () => number = loopBusyMs,
  random: RandomStream = systemRandom().stream('timers'),
): Timers {
  return {
    after: (delayMs, callback) => timers.after(delayMs, callback),
    defer: (task) => timers.defer(task),
    every(periodMs, callback) {
      const isAligned = periodMs > 0 && periodMs <= periodMsMax && periodMs % secondMs === 0;
      if (!isAligned) return timers.every(periodMs, callback);
      const busyPhaseMs = random.below(periodMs);
      let lastBusyMs = busyMs();
      const fire = (): void => {
        const workedMs = busyMs() - lastBusyMs;
        lastBusyMs += workedMs;
        const phaseMs = workedMs > idleShareMax * periodMs ? busyPhaseMs : 0;
        const lateMs = ((clock.wallMs() + phaseMs + periodMs / 2) % periodMs) - periodMs / 2;
        const shiftMs = Math.sign(lateMs) * Math.min(Math.abs(lateMs), slack * periodMs);
        timer = timers.after(Math.round(periodMs - shiftMs), fire);
        callback();
      };
      let timer = timers.after(periodMs, fire);
      return { cancel: () => timer.cancel() };
    },
  };
}
