/**
 * Ties the threads of a process's pools to its load. Background work recurs less often than an idle
 * thread exits, so without this a loaded process would start threads again and again.
 */
import { limits } from '../config/index.ts';
import {
  type Clock,
  nodeClock,
  nodeTimers,
  type RandomStream,
  type Timers,
  type Timing,
} from '../io/index.ts';

export interface WarmablePool {
  /** Whether it has the threads that a steady load needs. */
  readonly isWarm: boolean;
  startThread(): void;
}

export class ThreadKeeper {
  readonly clock: Clock;
  readonly timers: Timers;
  #loadedMs = Number.NEGATIVE_INFINITY;
  /** When `warm` starts the next thread; null unless a pool has lacked one under this load. */
  #warmAtMs: number | null = null;

  constructor({ clock, timers }: Timing) {
    this.clock = clock;
    this.timers = timers;
  }

  /** Call it several times a second while the process is under load. */
  keep(): void {
    if (this.keptForMs(Number.NEGATIVE_INFINITY) <= 0) this.#warmAtMs = null;
    this.#loadedMs = this.clock.monotonicMs();
  }

  /** The time until a thread exits that has been idle since `idleSinceMs`. */
  keptForMs(idleSinceMs: number): number {
    const untilMs = Math.max(idleSinceMs, this.#loadedMs) + limits.threadIdleMs;
    return Math.ceil(untilMs - this.clock.monotonicMs());
  }

  /**
   * Call it after `keep`. Returns a pool that should start a thread now, ahead of its tasks. Random
   * pauses separate the starts, because a load begins on all replicas at once.
   */
  poolToWarm(pools: readonly WarmablePool[], random: RandomStream): WarmablePool | null {
    const cold = pools.find(({ isWarm }) => !isWarm);
    const nowMs = this.clock.monotonicMs();
    if (cold !== undefined) {
      const { warmPauseMsMin: least, warmPauseMsMax: most } = limits;
      this.#warmAtMs ??= nowMs + least + random.below(most - least);
      if (nowMs < this.#warmAtMs) return null;
    }
    this.#warmAtMs = null;
    return cold ?? null;
  }
}

let ofProcess: ThreadKeeper | null = null;

export function processThreadKeeper(): ThreadKeeper {
  ofProcess ??= new ThreadKeeper({ clock: nodeClock(), timers: nodeTimers() });
  return ofProcess;
}
