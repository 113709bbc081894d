/** Runs the steps of a background audit, pass after pass, at a limited rate. */
import { messageOf } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { Clock, TimerHandle, Timers } from '../../../runtime/io/index.js';

/** Limits the combined read rate of all audits of a store or node. */
export class AuditPace {
  readonly #clock: Clock;
  readonly #bytesPerMs: number;
  #freeAtMs = 0;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerMs = bytesPerSecond / 1000;
  }

  /** Milliseconds until the rate allows the next read. */
  get waitMs(): number {
    return Math.max(0, Math.ceil(this.#freeAtMs - this.#clock.monotonicMs()));
  }

  /** `bytes` is negative to refund bytes that were reserved and not read. */
  spend(bytes: number): void {
    this.#freeAtMs = Math.max(this.#freeAtMs, this.#clock.monotonicMs()) + bytes / this.#bytesPerMs;
  }
}

export interface AuditLoopDeps {
  readonly backend: { readonly timers: Timers };
  /** Null where there is no background audit: without the addon, and in a read-only store. */
  readonly pace: AuditPace | null;
}

export interface AuditLoopStep {
  readonly bytes: number;
  readonly endsPass: boolean;
  /** The pause after a pass. Default limits.scrubPauseMs. */
  readonly pauseMs?: number;
}

/** Reads about one table's size. */
type AuditWork = () => Promise<AuditLoopStep>;

/** Delay after a failed step, for example on an unmounted disk. */
const retryMs = 60_000;

/** Invariant: one step runs at a time. */
export class AuditLoop {
  readonly #deps: AuditLoopDeps;
  readonly #step: AuditWork;
  #timer: TimerHandle | null = null;
  #isClosed = false;
  #failure: string | null = null;

  constructor(deps: AuditLoopDeps, firstDelayMs: number, step: AuditWork) {
    this.#deps = deps;
    this.#step = step;
    this.#schedule(firstDelayMs);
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
  }

  #schedule(delayMs: number): void {
    const { backend, pace } = this.#deps;
    if (pace === null || this.#isClosed) return;
    this.#timer = backend.timers.after(delayMs, () => {
      if (pace.waitMs > 0) this.#schedule(pace.waitMs);
      else void this.#run(pace).then((nextMs) => this.#schedule(nextMs));
    });
  }

  /** Returns the time until the next step; never rejects. */
  async #run(pace: AuditPace): Promise<number> {
    // Reserve the bytes before the read, so that the other audits of a store or node wait.
    pace.spend(limits.stateFileBytes);
    try {
      const { bytes, endsPass, pauseMs = limits.scrubPauseMs } = await this.#step();
      pace.spend(bytes - limits.stateFileBytes);
      this.#failure = null;
      return endsPass ? pauseMs : pace.waitMs;
    } catch (error) {
      this.#failure = messageOf(error);
      return retryMs;
    }
  }
}
