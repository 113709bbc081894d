/**
 * Keeps the process alive while a call waits for an answer of a cluster. Its nodes talk by
 * timers, and no timer of a store keeps a process alive: with every packet delivered and every log
 * synced, an operation that waits for the next election would end with the process.
 */
import type { Runtime, TimerHandle } from './clock.js';

export interface EventLoopHoldDeps extends Pick<Runtime, 'timers' | 'hold'> {
  /** Whether a call still waits for its answer. */
  readonly isAsked: () => boolean;
}

/** How long a process may live when everything was answered, in milliseconds. */
export const lookMs = 20;

export class EventLoopHold {
  readonly #deps: EventLoopHoldDeps;
  #release: (() => void) | null = null;
  #looks: TimerHandle | null = null;

  constructor(deps: EventLoopHoldDeps) {
    this.#deps = deps;
  }

  /** To be called for every operation, so it costs next to nothing. */
  keep(): void {
    if (this.#release !== null) return;
    const { hold, timers, isAsked } = this.#deps;
    this.#release = hold();
    this.#looks = timers.every(lookMs, () => {
      if (!isAsked()) this.release();
    });
  }

  release(): void {
    this.#looks?.cancel();
    this.#looks = null;
    this.#release?.();
    this.#release = null;
  }
}
