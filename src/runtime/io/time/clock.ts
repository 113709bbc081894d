/** Time, and the runtime that carries it to the components. */
import type { Random } from './random.ts';

/** Time: monotonic for durations and deadlines, wall time for people and file names. */
export interface Clock {
  /** Milliseconds since an arbitrary start, never backwards, with fractions. */
  monotonicMs(): number;
  /** Milliseconds since 1970 in UTC; may jump. Never used for safety. */
  wallMs(): number;
}

export interface TimerHandle {
  cancel(): void;
}

/** Timers that do not keep a process alive. */
export interface Timers {
  after(delayMs: number, callback: () => void): TimerHandle;
  every(periodMs: number, callback: () => void): TimerHandle;
  /** Runs a task after the current tick of the event loop, in order. */
  defer(task: () => void): void;
}

export interface Timing {
  readonly clock: Clock;
  readonly timers: Timers;
}

/** The side effects that most components get from their owner. A component picks those it uses. */
export interface Runtime extends Timing {
  readonly random: Random;
  /** Keeps the process alive, as no timer does, until the returned function is called. */
  readonly keepAlive: () => () => void;
}

export function pause(timers: Pick<Timers, 'after'>, ms: number): Promise<void> {
  return new Promise((resolve) => {
    timers.after(ms, resolve);
  });
}

/** A pause within a call that a user awaits. It keeps the process alive, as no timer does. */
export function keepAlivePause(
  {
    timers,
    keepAlive,
  }: { readonly timers: Pick<Timers, 'after'>; readonly keepAlive: Runtime['keepAlive'] },
  ms: number,
): Promise<void> {
  const release = keepAlive();
  return pause(timers, ms).then(release);
}

/**
 * Waits for `work` for at most `ms`, and then settles with the result of `late`. `work` continues.
 */
export function within<T, Late = undefined>(
  timers: Pick<Timers, 'after'>,
  ms: number,
  work: Promise<T>,
  late?: () => Late,
): Promise<T | Late> {
  return new Promise((resolve, reject) => {
    const timer = timers.after(ms, () => resolve((async () => late?.() as Late)()));
    work.finally(() => timer.cancel()).then(resolve, reject);
  });
}
