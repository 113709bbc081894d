/**
 * Divides one budget of time among the background jobs of a store or node.
 *
 * A job works in passes, and a pass in short steps. Each job has an account: the work of a step is
 * added to its debt, and the debt shrinks by the job's share of the time that goes by. A step
 * begins when its job has no debt. With a share of 5 %, a step of 1 ms is thus followed by a rest
 * of 19 ms, however many shards run that job. job-table.ts has the shares, and step-meter.ts
 * separates the work of a step from its waits behind others.
 *
 * Unless its job is serial, a step holds no lock, so steps may nest, and one that hangs stops no
 * other. To keep concurrent passes from beginning together, a step is charged in advance with the
 * time of the previous one.
 *
 * Invariants: every job with work has a share above 0; the steps that wait for one account or one
 * rate begin in the order of their arrival; without work there is no timer; all
 * decisions follow from the injected clock and timers, so a seed repeats them.
 */
import { limits } from '../config/index.ts';
import { atEndOfTick, queueMicrotask, type Runtime, type TimerHandle } from '../io/index.ts';
import { familyOf, type MetricFamily } from '../telemetry/index.ts';
import { ForegroundLoad } from './foreground-load.ts';
import { type BackgroundJob, backgroundJobs, type JobPriority, jobShares } from './job-table.ts';
import { type AdmittedStep, BackgroundPass, type PassOptions, type StepGate } from './pass.ts';
import { CallBursts, StepMeter } from './step-meter.ts';
import {
  createThrottle,
  setThrottle,
  type ThreadThrottle,
  takeWorkedMs,
} from './thread-throttle.ts';

interface WaitingStep {
  readonly pass: BackgroundPass;
  readonly account: JobAccount;
  readonly bytes: number;
  readonly resolve: (step: AdmittedStep | null) => void;
}

interface RunningStep {
  readonly pass: BackgroundPass;
  readonly throttle: ThreadThrottle;
}

class JobAccount {
  readonly running = new Set<RunningStep>();
  /** The rate at which the debt shrinks. It stays as it is while the job has no work. */
  share = 1;
  debtMs = 0;
  lastStepMs: number = limits.backgroundStepMs;
  workedMs = 0;
}

/** A timer cannot be much longer. */
const timerMsMax = 24 * 86_400_000;

export class BackgroundScheduler {
  readonly load: ForegroundLoad;
  readonly #runtime: Omit<Runtime, 'random'>;
  readonly #gate: StepGate;
  readonly #bursts: CallBursts;
  readonly #accounts = new Map<BackgroundJob, JobAccount>();
  /** Oldest first, so that jobs which share a rate alternate. */
  #waiting: WaitingStep[] = [];
  /** The time up to which the debts are repaid. */
  #repaidMs: number;
  /** Until this time, urgent work counts as under way. */
  #urgentUntilMs = Number.NEGATIVE_INFINITY;
  #timer: { readonly handle: TimerHandle; readonly atMs: number } | null = null;
  #releaseProcess: (() => void) | null = null;

  /** `tasks` is `inline` where the tasks of threads run on the event loop, as in the simulator. */
  constructor(runtime: Omit<Runtime, 'random'>, tasks: 'threads' | 'inline' = 'threads') {
    const { clock } = runtime;
    this.#runtime = runtime;
    this.#bursts = new CallBursts(clock, tasks === 'inline' ? queueMicrotask : atEndOfTick);
    this.load = new ForegroundLoad(clock, this.#bursts);
    this.#repaidMs = clock.monotonicMs();
    this.#gate = {
      clock,
      admit: (pass, bytes) => this.#admit(pass, bytes),
      throttle: (pass, work) => (tasks === 'inline' ? work(null) : this.#throttle(pass, work)),
      review: () => this.#review(),
    };
  }

  /** The time of the pass runs from this call. */
  begin(job: BackgroundJob, options: PassOptions = {}): BackgroundPass {
    return new BackgroundPass(this.#gate, job, options);
  }

  /** Reports a step of urgent work, also of one that another node's scheduler paces. */
  noteUrgentStep(): void {
    this.#urgentUntilMs = this.#runtime.clock.monotonicMs() + 2 * limits.loadWindowMs;
  }

  /** The label is not `job`, which Prometheus sets itself. */
  family(): MetricFamily {
    const series = (Object.keys(backgroundJobs) as BackgroundJob[]).map((work) => {
      return [{ work }, (this.#accounts.get(work)?.workedMs ?? 0) / 1000] as const;
    });
    const help = 'Time that a background job has worked; its rate is the share of the job.';
    return familyOf('themis_background_seconds_total', help, series);
  }

  #accountOf({ job }: BackgroundPass): JobAccount {
    return this.#accounts.getOrInsertComputed(job, () => new JobAccount());
  }

  #admit(pass: BackgroundPass, bytes: number): Promise<AdmittedStep | null> {
    return new Promise((resolve) => {
      this.#waiting.push({ pass, account: this.#accountOf(pass), bytes, resolve });
      this.#review();
    });
  }

  async #throttle<T>(pass: BackgroundPass, work: (throttle: ThreadThrottle) => Promise<T>) {
    const account = this.#accountOf(pass);
    const step = { pass, throttle: createThrottle() };
    account.running.add(step);
    this.#review();
    try {
      return await work(step.throttle);
    } finally {
      this.#chargeThreads(account);
      account.running.delete(step);
      this.#review();
    }
  }

  /** Brings accounts and shares up to date, begins the steps that may, and sets the timer. */
  #review(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    const { level } = this.load;
    const accounts = [...this.#accounts.values()];
    // Without calls, routine work still yields to urgent work.
    const yields = (priority: JobPriority): boolean =>
      level !== 'idle' || (priority === 'routine' && nowMs < this.#urgentUntilMs);
    for (const [job, account] of this.#accounts) {
      this.#chargeThreads(account);
      const debtMs = account.debtMs - account.share * (nowMs - this.#repaidMs);
      const keepsDebt = yields(backgroundJobs[job].priority);
      // A rest that ends late, behind a busy event loop, does not cost the job its share.
      const hasRested = account.debtMs > 0 && this.#waiting.some((one) => one.account === account);
      const creditMs = hasRested ? limits.backgroundLateCreditMs : limits.backgroundCreditMs;
      account.debtMs = keepsDebt ? Math.max(debtMs, -creditMs) : 0;
    }
    this.#repaidMs = nowMs;
    if (yields('routine')) {
      divide(accounts, this.#waiting, jobShares[level === 'idle' ? 'busy' : level], nowMs);
    }
    const isLimited = (pass: BackgroundPass): boolean =>
      yields(pass.priority) && pass.standing(nowMs) !== 'unlimited';
    const stepDelayMs = this.#beginSteps(isLimited, nowMs);
    const threadDelaysMs = accounts.map((account) => setThrottles(account, isLimited));
    this.#wakeAfter(Math.min(stepDelayMs, ...threadDelaysMs), nowMs);
    // A caller may await any urgent work, as `repair()` awaits the repairs that are under way.
    this.#keepProcessAlive(this.#waiting.some(({ pass }) => pass.priority === 'urgent'));
  }

  #chargeThreads(account: JobAccount): void {
    for (const { throttle } of account.running) {
      if (throttle === null) continue;
      const workedMs = takeWorkedMs(throttle);
      account.workedMs += workedMs;
      account.debtMs = Math.min(account.debtMs + workedMs, limits.backgroundStepMsMax);
    }
  }

  /** Returns the time until a step that still waits may begin. */
  #beginSteps(isLimited: (pass: BackgroundPass) => boolean, nowMs: number): number {
    let delayMs = Number.POSITIVE_INFINITY;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const step of waiting) {
      const { pass, account } = step;
      const isCharged = isLimited(pass);
      const restMs = isCharged ? account.debtMs / account.share : 0;
      const rateMs = pass.options.rate?.waitMs(nowMs) ?? 0;
      const waitMs = Math.max(rateMs, Math.min(restMs, limits.backgroundPollMs));
      const followsAnother = backgroundJobs[pass.job].isSerial === true && account.running.size > 0;
      if (pass.isEnded) step.resolve(null);
      else if (followsAnother) this.#waiting.push(step);
      else if (waitMs === 0) step.resolve(this.#beginStep(step, isCharged));
      else {
        this.#waiting.push(step);
        delayMs = Math.min(delayMs, waitMs);
      }
    }
    return delayMs;
  }

  #beginStep({ pass, account, bytes }: WaitingStep, isCharged: boolean): AdmittedStep {
    const { clock } = this.#runtime;
    const meter = new StepMeter(clock, this.#bursts, backgroundJobs[pass.job], account.running);
    const step = { pass, throttle: null };
    const advanceMs = account.lastStepMs;
    if (pass.priority === 'urgent') this.noteUrgentStep();
    pass.spend(bytes);
    account.running.add(step);
    if (isCharged) account.debtMs += advanceMs;
    const end = (): void => {
      const workedMs = meter.stop();
      account.running.delete(step);
      account.workedMs += workedMs;
      account.lastStepMs = Math.min(workedMs, limits.backgroundStepMsMax);
      if (isCharged) account.debtMs += account.lastStepMs - advanceMs;
      this.#review();
    };
    return { meter, end };
  }

  #wakeAfter(delayMs: number, nowMs: number): void {
    const isNeeded = Number.isFinite(delayMs);
    const boundedMs = Math.min(Math.ceil(delayMs), timerMsMax);
    if (isNeeded && this.#timer !== null && this.#timer.atMs <= nowMs + boundedMs) return;
    this.#timer?.handle.cancel();
    this.#timer = null;
    if (!isNeeded) return;
    const handle = this.#runtime.timers.after(boundedMs, () => {
      this.#timer = null;
      this.#review();
    });
    this.#timer = { handle, atMs: nowMs + boundedMs };
  }

  #keepProcessAlive(isNeeded: boolean): void {
    if (isNeeded) this.#releaseProcess ??= this.#runtime.keepAlive();
    else {
      this.#releaseProcess?.();
      this.#releaseProcess = null;
    }
  }
}

/** Sets the share of each job that has work, by the strongest claim among its passes. */
function divide(
  accounts: readonly JobAccount[],
  waiting: readonly WaitingStep[],
  shares: (typeof jobShares)[keyof typeof jobShares],
  nowMs: number,
): void {
  const onTime: JobAccount[] = [];
  for (const account of accounts) {
    const standings = [...waiting.filter((step) => step.account === account), ...account.running]
      .map(({ pass }) => pass.standing(nowMs))
      .filter((standing) => standing !== 'unlimited');
    if (standings.length === 0) continue;
    account.share = Math.max(...standings.map((standing) => shares[standing]));
    if (!standings.includes('behind')) onTime.push(account);
  }
  const claimed = onTime.reduce((sum, { share }) => sum + share, 0);
  for (const account of onTime) account.share *= Math.min(1, shares.total / claimed);
}

/** Divides a job's share among its threads. Returns the time until that must be repeated. */
function setThrottles(account: JobAccount, isLimited: (pass: BackgroundPass) => boolean): number {
  let delayMs = Number.POSITIVE_INFINITY;
  for (const { pass, throttle } of account.running) {
    if (throttle === null) continue;
    setThrottle(throttle, isLimited(pass) ? account.share / account.running.size : 1);
    delayMs = limits.backgroundPollMs;
  }
  return delayMs;
}
