/** Runs the steps of a background job over a state's files, pass after pass. */
import type {
  BackgroundJob,
  BackgroundPass,
  RateLimit,
  WorkMeter,
} from '../../../runtime/background/index.ts';
import { messageOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle } from '../../../runtime/io/index.ts';
import type { Backend } from '../backend/backend.ts';

export interface AuditLoopDeps {
  readonly backend: Pick<Backend, 'timers' | 'background'>;
  /**
   * Shared by all loops of a store or node. Null where none runs: without the addon, and in a
   * read-only store.
   */
  readonly rate: RateLimit | null;
}

export interface AuditLoopStep {
  readonly bytes: number;
  readonly endsPass: boolean;
  /** See BackgroundPass. */
  readonly progress?: number;
  /** The pause after a pass. Default limits.scrubPauseMs. */
  readonly pauseMs?: number;
}

interface AuditWork {
  readonly job: BackgroundJob;
  readonly firstDelayMs: number;
  /** Reserved before each step, so that the other loops wait. */
  readonly stepBytes: number;
  readonly step: (meter: WorkMeter) => Promise<AuditLoopStep>;
}

/** Delay after a failed step, for example on an unmounted disk. */
const retryMs = 60_000;

/** Invariant: one step runs at a time. */
export class AuditLoop {
  readonly #deps: AuditLoopDeps;
  readonly #work: AuditWork;
  #timer: TimerHandle | null = null;
  #pass: BackgroundPass | null = null;
  #isClosed = false;
  #failure: string | null = null;

  constructor(deps: AuditLoopDeps, work: AuditWork) {
    this.#deps = deps;
    this.#work = work;
    this.#schedule(work.firstDelayMs);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The error of the last step, or null. */
  get failure(): string | null {
    return this.#failure;
  }

  /** Does not wait for a running step. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#pass?.end();
  }

  /** Each step follows a timer, so that a pass does not keep the process alive. */
  #schedule(delayMs: number): void {
    const { backend, rate } = this.#deps;
    if (rate === null || this.#isClosed) return;
    this.#timer = backend.timers.after(delayMs, () => {
      this.#pass ??= backend.background.begin(this.#work.job, { rate });
      void this.#run(this.#pass).then((nextMs) => this.#schedule(nextMs));
    });
  }

  /** Returns the time until the next step; never rejects. */
  async #run(pass: BackgroundPass): Promise<number> {
    const { step, stepBytes } = this.#work;
    try {
      const done = await pass.step(async (meter) => {
        const result = await step(meter);
        pass.spend(result.bytes - stepBytes);
        return result;
      }, stepBytes);
      this.#failure = null;
      pass.progress = done.progress ?? 0;
      if (!done.endsPass) return 0;
      this.#pass = null;
      return done.pauseMs ?? limits.scrubPauseMs;
    } catch (error) {
      if (!this.#isClosed) this.#failure = messageOf(error);
      return retryMs;
    }
  }
}
