/** Gives the foreground priority: repair waits before each stripe while there is other work. */
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { TimerHandle, Timing } from '../../runtime/io/index.js';

export interface PaceDeps extends Timing {
  /** True while the foreground has work that repair should not compete with. */
  readonly isBusy: () => boolean;
}

/** Interval at which waiting stripes poll the foreground, in milliseconds. */
const stepMs = 1;

interface PacedWaiter {
  /** After this time the stripe may run even if the foreground is busy. */
  readonly untilMs: number;
  readonly resume: () => void;
}

export class RepairPace {
  readonly #deps: PaceDeps;
  /** Oldest first. */
  #waiting: PacedWaiter[] = [];
  #timer: TimerHandle | null = null;
  /**
   * Start of the current window of `repairYieldMs`; `#passed` counts the stripes admitted in it.
   */
  #windowBeganMs = Number.NEGATIVE_INFINITY;
  #passed = 0;
  #isStopped = false;

  constructor(deps: PaceDeps) {
    this.#deps = deps;
  }

  /**
   * Resolves when the foreground is idle. So that a busy store is still repaired, a few stripes are
   * admitted in each `repairYieldMs`. Throws THEMIS_CLOSED after `stop`.
   */
  async admit(): Promise<void> {
    const { clock, isBusy } = this.#deps;
    if (!this.#isStopped && isBusy()) {
      const untilMs = clock.monotonicMs() + limits.repairYieldMs;
      await new Promise<void>((resume) => {
        this.#waiting.push({ untilMs, resume });
        this.#poll();
      });
    }
    if (this.#isStopped) throw stoppedError();
  }

  /** Bound of concurrent repairs; lower under load, which often needs the device being rebuilt. */
  concurrency(idleMax: number): number {
    return this.#deps.isBusy() ? Math.min(limits.busyRepairsMax, idleMax) : idleMax;
  }

  #poll(): void {
    this.#timer ??= this.#deps.timers.after(stepMs, () => {
      this.#timer = null;
      const now = this.#deps.clock.monotonicMs();
      const isBusy = this.#deps.isBusy();
      this.#waiting = this.#waiting.filter(({ untilMs, resume }) => {
        if (isBusy && !this.#mayPass(now, untilMs)) return true;
        resume();
        return false;
      });
      if (this.#waiting.length > 0) this.#poll();
    });
  }

  #mayPass(now: number, until: number): boolean {
    if (now < until) return false;
    if (now >= this.#windowBeganMs + limits.repairYieldMs) {
      this.#windowBeganMs = now;
      this.#passed = 0;
    }
    if (this.#passed >= limits.busyRepairsMax) return false;
    this.#passed += 1;
    return true;
  }

  start(): void {
    this.#isStopped = false;
  }

  /** Ends every wait. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#timer = null;
    for (const { resume } of this.#waiting) resume();
    this.#waiting = [];
  }
}

export function stoppedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The repair engine was stopped before the job was done.');
}
