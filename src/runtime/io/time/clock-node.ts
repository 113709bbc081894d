/** The machine's clocks. */
import { performance } from 'node:perf_hooks';
import type { Clock } from './clock.ts';
import { hrtime } from './real-timers.ts';

/**
 * Monotonic times of all threads of a process share one origin, to within microseconds:
 * performance.now() alone restarts in every thread, and process.hrtime() allocates at every call.
 */
export function nodeClock(): Clock {
  const [seconds, nanoseconds] = hrtime();
  const start = seconds * 1e3 + nanoseconds / 1e6 - performance.now();
  return {
    monotonicMs: () => start + performance.now(),
    wallMs: () => Date.now(),
  };
}

/** The machine's monotonic clock, which all processes read alike, to the nanosecond. */
export function machineMs(): number {
  return Number(hrtime.bigint()) / 1e6;
}

/** Time in which this thread's event loop has not waited. */
export function loopBusyMs(): number {
  return performance.eventLoopUtilization().active;
}
