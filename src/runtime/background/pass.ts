/** One pass of a job, as its code sees the scheduler. Between steps it holds no resource. */
import { ThemisError } from '../base/index.ts';
import type { Clock } from '../io/index.ts';
import { type BackgroundJob, backgroundJobs, type JobPriority } from './job-table.ts';
import type { RateLimit } from './rate-limit.ts';
import { type ReportWork, unmetered, type WorkMeter } from './step-meter.ts';
import type { ThreadThrottle } from './thread-throttle.ts';

export interface PassOptions {
  /** Holds at every load, and also after the deadline. */
  readonly rate?: RateLimit | undefined;
  /** A caller awaits the pass, so it is urgent. Urgent rests keep the process alive. */
  readonly isRequested?: boolean;
  /** While this is true, calls wait for the pass, so it does not yield to them. */
  readonly isBlocking?: () => boolean;
  /** Replaces the job's time for a pass, as for a resumed one. */
  readonly passMs?: number;
}

export interface AdmittedStep {
  readonly meter: WorkMeter;
  /** Charges the work of the step. */
  end(): void;
}

/** The scheduler's side of a pass. */
export interface StepGate {
  readonly clock: Clock;
  /** Resolves when a step may begin; with null if the pass has ended first. */
  admit(pass: BackgroundPass, bytes: number): Promise<AdmittedStep | null>;
  throttle<T>(pass: BackgroundPass, work: (throttle: ThreadThrottle) => Promise<T>): Promise<T>;
  /** Decides anew about the waiting steps. */
  review(): void;
}

export class BackgroundPass implements WorkMeter {
  readonly job: BackgroundJob;
  readonly options: PassOptions;
  /** The part of the pass that is done, from 0 to 1. A job sets it if it can tell. */
  progress = 0;
  readonly #gate: StepGate;
  readonly #beganMs: number;
  /** The step that `next` has begun. */
  #step: AdmittedStep | null = null;
  #isEnded = false;

  constructor(gate: StepGate, job: BackgroundJob, options: PassOptions) {
    this.job = job;
    this.options = options;
    this.#gate = gate;
    this.#beganMs = gate.clock.monotonicMs();
  }

  get isEnded(): boolean {
    return this.#isEnded;
  }

  get priority(): JobPriority {
    return this.options.isRequested === true ? 'urgent' : backgroundJobs[this.job].priority;
  }

  get isLate(): boolean {
    const standing = this.standing(this.#gate.clock.monotonicMs());
    return standing === 'behind' || standing === 'unlimited';
  }

  /**
   * The claim of the pass on the budget. From a quarter of its time on, it is `behind` while its
   * progress lies below a line that reaches the end at three quarters.
   */
  standing(nowMs: number): JobPriority | 'behind' | 'unlimited' {
    const { isBlocking, passMs = backgroundJobs[this.job].passMs } = this.options;
    const elapsedMs = nowMs - this.#beganMs;
    if (this.#isEnded || elapsedMs >= passMs || isBlocking?.() === true) return 'unlimited';
    if (elapsedMs / passMs > 1 / 4 + this.progress / 2) return 'behind';
    return this.priority;
  }

  /**
   * Runs `work` when budget and rate allow it, and counts `bytes` against the rate. Steps may run
   * concurrently. Throws THEMIS_CLOSED if the pass ends before the step begins.
   */
  async step<T>(work: (meter: WorkMeter) => T | Promise<T>, bytes = 0): Promise<T> {
    const step = await this.#gate.admit(this, bytes);
    try {
      if (step !== null && !this.#isEnded) return await work(step.meter);
      throw new ThemisError('THEMIS_CLOSED', `The ${this.job} was stopped before it was done.`);
    } finally {
      step?.end();
    }
  }

  /**
   * For a loop: ends the current step, which has read `bytes`, and resolves when the next may
   * begin, or the pass has ended. Never rejects. The loop must call `end`.
   */
  async next(bytes = 0): Promise<void> {
    this.spend(bytes);
    this.#replaceStep(null);
    this.#replaceStep(await this.#gate.admit(this, 0));
    if (this.#isEnded) this.#replaceStep(null);
  }

  /** The meter of the step that `next` has begun. */
  task<T>(start: (report: ReportWork) => Promise<T>): Promise<T> {
    return (this.#step?.meter ?? unmetered).task(start);
  }

  /** Like `next`, but begins no step: for a loop whose tasks are charged by `inThread`. */
  async rest(bytes: number): Promise<void> {
    await this.next(bytes);
    this.#replaceStep(null);
  }

  /** Begins a task in another thread at once. The task passes the throttle to `restsOf`. */
  inThread<T>(work: (throttle: ThreadThrottle) => Promise<T>): Promise<T> {
    return this.#gate.throttle(this, work);
  }

  /** Counts bytes against the rate; negative ones are refunded. */
  spend(bytes: number): void {
    this.options.rate?.spend(bytes, this.#gate.clock.monotonicMs());
  }

  /** Ends all waits and rests of the pass. Running steps go on. */
  end(): void {
    this.#isEnded = true;
    this.#replaceStep(null);
    this.#gate.review();
  }

  #replaceStep(step: AdmittedStep | null): void {
    const former = this.#step;
    this.#step = step;
    former?.end();
  }
}
