/** One run of a job, from its claim to its outcome: the handler, its signal and its time limit. */
import { type CallerContext, ThemisError } from '../../runtime/base/index.ts';
import type { TimerHandle, Timing } from '../../runtime/io/index.ts';
import { describeFailure } from './failure.ts';
import type { ClaimedJob } from './job-step.ts';
import type { ExecutionOutcome, QueuePolicy } from './job-table.ts';
import type { ExecutionLabel, ExecutionMeter } from './metrics.ts';
import type { QueueJob } from './types.ts';

export type JobHandler = (job: QueueJob<never>) => unknown;

interface JobWorker {
  readonly handle: JobHandler;
  readonly context: CallerContext;
}

export interface ExecutionSetting extends Timing {
  readonly policy: QueuePolicy;
  readonly meter: ExecutionMeter;
  /** Called when a run has its outcome. */
  readonly wake: () => void;
}

/** Invariant: the first outcome stays. */
export class RunningJob {
  readonly job: ClaimedJob;
  /** Monotonic. */
  readonly claimedMs: number;
  /** Wall time. */
  renewedMs: number;
  outcome: ExecutionOutcome | null = null;
  readonly #setting: ExecutionSetting;
  /** Node.js creates the signal at its first use, which costs more than the rest of a run. */
  readonly #controller = new AbortController();
  /** Null until the start; only the handler gets the signal. */
  #context: CallerContext | null = null;
  #timer: TimerHandle | null = null;
  #timeout: ThemisError | null = null;
  #isFinal = false;

  constructor(job: ClaimedJob, setting: ExecutionSetting) {
    this.job = job;
    this.#setting = setting;
    this.claimedMs = setting.clock.monotonicMs();
    this.renewedMs = job.state.startedMs ?? 0;
  }

  /** Never rejects. */
  async start({ handle, context }: JobWorker, data: unknown): Promise<void> {
    const { timers, policy } = this.#setting;
    const { id, state } = this.job;
    const controller = this.#controller;
    this.#context = context;
    if (policy.timeoutMs < Infinity) {
      this.#timer = timers.after(policy.timeoutMs, () => this.#timeOut());
    }
    try {
      const job = {
        id: state.scheduleId ?? id,
        data: data as never,
        attempts: state.attempts,
        dueMs: state.dueMs,
        skipRetries: () => {
          this.#isFinal = true;
        },
        get signal() {
          return controller.signal;
        },
      };
      // A handler may clone all fields but the signal, to send them to a thread.
      Object.defineProperty(job, 'skipRetries', { enumerable: false });
      await context.runInAsyncScope(handle, undefined, job);
      // A handler may return early because of its signal.
      if (this.#timeout === null) this.#end({ kind: 'succeeded' }, 'succeeded');
      else this.fail(this.#timeout);
    } catch (thrown) {
      this.fail(this.#timeout ?? thrown);
    }
  }

  abort(reason?: ThemisError): void {
    const abort = () => this.#controller.abort(reason);
    if (this.#context === null) abort();
    else this.#context.runInAsyncScope(abort);
  }

  fail(thrown: unknown, isFinal = this.#isFinal): void {
    const outcome = { kind: 'failed', failure: describeFailure(thrown), isFinal } as const;
    this.#end(outcome, this.#timeout === null ? 'failed' : 'timed_out');
  }

  /** Gives the job back without waiting for its handler. */
  release(): void {
    if (this.#timeout !== null) this.fail(this.#timeout);
    if (this.outcome !== null) return;
    this.#end({ kind: 'released', slot: this.job.from }, 'released');
    this.abort();
  }

  /** The handler gets time to return, so that the retry does not overlap its cleanup. */
  #timeOut(): void {
    const { timers, policy } = this.#setting;
    const message = `The job has run for longer than its timeoutMs of ${policy.timeoutMs}.`;
    this.#timeout = new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
    const graceMs = Math.min(policy.timeoutMs, policy.claimMs);
    this.#timer = timers.after(graceMs, () => this.fail(this.#timeout));
    this.abort(this.#timeout);
  }

  #end(outcome: ExecutionOutcome, label: ExecutionLabel): void {
    if (this.outcome !== null) return;
    const { clock, meter, wake } = this.#setting;
    this.outcome = outcome;
    this.#timer?.cancel();
    meter.count(label, clock.monotonicMs() - this.claimedMs);
    wake();
  }
}
