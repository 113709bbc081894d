/** Stops a replica's state at a mark of the log, so that all members read it at one index. */
import type { TimerHandle, Timers } from '../../../runtime/io/index.js';
import type { StateClient } from '../../../store/core/index.js';

/** Longest pause at a mark, in milliseconds: writers need room in the ring. */
const pauseMsMax = 500;
/** Interval of checking whether the snapshot has begun, in milliseconds. */
const checkMs = 1;

/** Pauses the applying of entries until a snapshot of the state has begun. */
export class PausedState {
  /** Set to 1 once later writes cannot change the snapshot. */
  readonly begun = new Int32Array(new SharedArrayBuffer(4));
  readonly #state: StateClient;
  readonly #checks: TimerHandle;
  #leftMs = pauseMsMax;
  #isPaused = true;

  constructor(state: StateClient, timers: Timers) {
    this.#state = state;
    state.pause();
    this.#checks = timers.every(checkMs, () => {
      this.#leftMs -= checkMs;
      if (this.#leftMs <= 0 || Atomics.load(this.begun, 0) === 1) this.release();
    });
  }

  release(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#checks.cancel();
    this.#state.release();
  }
}
