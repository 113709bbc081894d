/**
 * Keeps the process alive while a call waits for a cluster. A store's timers do not keep a process
 * alive, so without this it would exit while a call waits for the next election.
 */
import type { Runtime, TimerHandle } from './clock.ts';

export interface EventLoopRefDeps extends Pick<Runtime, 'timers' | 'keepAlive'> {
  /** Whether a call still waits for its answer. */
  readonly isAsked: () => boolean;
}

/** How long a process may live when everything was answered, in milliseconds. */
export const lookMs = 20;

export class EventLoopRef {
  readonly #deps: EventLoopRefDeps;
  #release: (() => void) | null = null;
  #looks: TimerHandle | null = null;

  constructor(deps: EventLoopRefDeps) {
    this.#deps = deps;
  }

  /** Called for every operation; it returns at once if the process is already kept alive. */
  keep(): void {
    if (this.#release !== null) return;
    const { keepAlive, timers, isAsked } = this.#deps;
    this.#release = keepAlive();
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
