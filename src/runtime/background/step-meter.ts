/**
 * Measures the own work of a step: its elapsed time without its waits behind others.
 *
 * | The step is                          | It is charged                                        |
 * |--------------------------------------|------------------------------------------------------|
 * | in `task`, awaiting a compute thread | the time that the thread reports, without any queue  |
 * | anywhere else                        | the elapsed time, less the bursts of calls meanwhile |
 *
 * Invariant: time is deducted only if it is known to belong to others. A wait for a disk or a peer
 * is charged, and so is a part of the event loop that no burst covers.
 */
import { limits } from '../config/index.ts';
import type { Clock } from '../io/index.ts';
import type { JobPolicy } from './job-table.ts';

/** Receives the time for which a thread ran a task, in milliseconds. */
export type ReportWork = (workedMs: number) => void;

export interface WorkMeter {
  /**
   * Awaits the task that `start` begins. Of the wait, only the time passed to `report` is charged.
   * The time within `start` itself is charged too, so a task that runs inline need not report.
   */
  task<T>(start: (report: ReportWork) => Promise<T>): Promise<T>;
}

/** For work outside of a step. */
export const unmetered: WorkMeter = { task: (start) => start(() => undefined) };

/**
 * A burst lasts from the end of a call to the end of its tick. The event loop runs the caller's
 * code meanwhile, so no step can resume.
 */
export class CallBursts {
  /** The sum of the bursts that have ended. */
  totalMs = 0;
  lastMs = 0;
  /** Steps that are being measured. Without any, a call costs nothing here. */
  meters = 0;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #endOfTick: (task: () => void) => void;
  #beganMs: number | null = null;

  constructor(clock: Pick<Clock, 'monotonicMs'>, endOfTick: (task: () => void) => void) {
    this.#clock = clock;
    this.#endOfTick = endOfTick;
  }

  begin(): void {
    if (this.meters === 0 || this.#beganMs !== null) return;
    this.#beganMs = this.#clock.monotonicMs();
    this.#endOfTick(this.end);
  }

  readonly end = (): void => {
    if (this.#beganMs === null) return;
    const burstMs = this.#clock.monotonicMs() - this.#beganMs;
    this.#beganMs = null;
    // A short burst hardly delays a step, and many of them would hide its work on disks and peers.
    if (burstMs <= limits.backgroundStepMs) return;
    this.totalMs += burstMs;
    this.lastMs = burstMs;
  };
}

export class StepMeter implements WorkMeter {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #bursts: CallBursts;
  readonly #policy: JobPolicy;
  /** The steps of the job that are running. */
  readonly #running: { readonly size: number };
  #workedMs = 0;
  #tasks = 0;
  /** The clock and the sum of bursts when the step began, or its last task ended. */
  #from = { nowMs: 0, burstsMs: 0 };

  constructor(
    clock: Pick<Clock, 'monotonicMs'>,
    bursts: CallBursts,
    policy: JobPolicy,
    running: { readonly size: number },
  ) {
    this.#clock = clock;
    this.#bursts = bursts;
    this.#policy = policy;
    this.#running = running;
    bursts.meters++;
    this.#resume();
  }

  async task<T>(start: (report: ReportWork) => Promise<T>): Promise<T> {
    const running = start((workedMs) => {
      this.#workedMs += workedMs;
    });
    if (this.#tasks++ === 0) this.#chargeElapsed();
    try {
      return await running;
    } finally {
      if (--this.#tasks === 0) this.#resume();
    }
  }

  /** Call once. Returns the work of the step in milliseconds. */
  stop(): number {
    if (this.#tasks === 0) this.#chargeElapsed();
    this.#bursts.meters--;
    return this.#workedMs;
  }

  #resume(): void {
    // The rest of this tick is the step's.
    this.#bursts.end();
    this.#from = { nowMs: this.#clock.monotonicMs(), burstsMs: this.#bursts.totalMs };
  }

  #chargeElapsed(): void {
    const { overlap = 1, sharesWaits = false, waitsOnce = false } = this.#policy;
    const { totalMs, lastMs } = this.#bursts;
    const burstsMs = totalMs - this.#from.burstsMs;
    const waitedMs = waitsOnce ? Math.min(burstsMs, lastMs) : burstsMs;
    const elapsedMs = this.#clock.monotonicMs() - this.#from.nowMs;
    const sharers = sharesWaits ? Math.max(overlap, this.#running.size) : overlap;
    this.#workedMs += Math.max(0, elapsedMs - waitedMs) / sharers;
  }
}
