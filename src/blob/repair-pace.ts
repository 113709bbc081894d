/** Repair lets the foreground go first: before each stripe it waits while there is other work. */
import { ThemisError } from '../base/index.js';
import { limits } from '../config/index.js';
import type { Clock, TimerHandle, Timers } from '../io/index.js';

export interface PaceDeps {
  readonly clock: Clock;
  readonly timers: Timers;
  /** True while the foreground has work that repair should not compete with. */
  readonly isBusy: () => boolean;
}

/** How often the foreground is looked at while a stripe waits, in milliseconds. */
const stepMs = 1;

interface PacedWaiter {
  /** When it may go on beside the foreground. */
  readonly untilMs: number;
  readonly goOn: () => void;
}

export class RepairPace {
  readonly #deps: PaceDeps;
  /** In the order in which they came. */
  #waiting: PacedWaiter[] = [];
  #timer: TimerHandle | null = null;
  /** When the present span of repairYieldMs began, and who went on in it beside the foreground. */
  #spanBegan = Number.NEGATIVE_INFINITY;
  #passed = 0;
  #isStopped = false;

  constructor(deps: PaceDeps) {
    this.#deps = deps;
  }

  /**
   * Resolves when the foreground is idle. A store that is always busy is repaired all the same:
   * after repairYieldMs a few go on, and a few more after each further such time. Throws
   * THEMIS_CLOSED once it was stopped.
   */
  async turn(): Promise<void> {
    const { clock, isBusy } = this.#deps;
    if (!this.#isStopped && isBusy()) {
      const untilMs = clock.monotonicMs() + limits.repairYieldMs;
      await new Promise<void>((goOn) => {
        this.#waiting.push({ untilMs, goOn });
        this.#lookSoon();
      });
    }
    if (this.#isStopped) throw stoppedError();
  }

  /** Repairs under way: what foreground work waits for is often the device that is rebuilt. */
  most(idleMax: number): number {
    return this.#deps.isBusy() ? Math.min(limits.busyRepairsMax, idleMax) : idleMax;
  }

  #lookSoon(): void {
    this.#timer ??= this.#deps.timers.after(stepMs, () => {
      this.#timer = null;
      const now = this.#deps.clock.monotonicMs();
      const isBusy = this.#deps.isBusy();
      this.#waiting = this.#waiting.filter(({ untilMs, goOn }) => {
        if (isBusy && !this.#mayPass(now, untilMs)) return true;
        goOn();
        return false;
      });
      if (this.#waiting.length > 0) this.#lookSoon();
    });
  }

  #mayPass(now: number, until: number): boolean {
    if (now < until) return false;
    if (now >= this.#spanBegan + limits.repairYieldMs) {
      this.#spanBegan = now;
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
    for (const { goOn } of this.#waiting) goOn();
    this.#waiting = [];
  }
}

export function stoppedError(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The repair engine was stopped before the job was done.');
}
