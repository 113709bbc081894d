/**
 * Deletes expired values, which reads pass over already. It runs where writes are proposed: in the
 * store, or at the leader of a shard.
 *
 * One round at a time takes the earliest entries of the list of expiries and proposes their end; it
 * is bounded in keys and bytes. A timer waits for the next value to expire. While no value does,
 * there is no timer. A round that fails, on a full disk for example, is tried again.
 */
import type { Clock, TimerHandle, Timers } from '../io/index.js';
import type { Expiry } from '../state/index.js';
import { SteadyWall } from './steady-wall.js';

export interface ExpirySweeperDeps {
  readonly clock: Clock;
  readonly timers: Timers;
  /** The list of expiries behind an entry, when all that is proposed now is applied. */
  readonly earliest: (count: number, after: Expiry | null) => Promise<readonly Expiry[]>;
  /** Writes the end of these values. */
  readonly expire: (due: readonly Expiry[]) => Promise<void>;
}

/** Values of one round ... */
export const sweepKeysMax = 1_000;
/** ... and bytes of keys, so that they fit one command of any log. */
const sweepBytesMax = 16 * 1024;
/** From the moment when a value expires until it is deleted, at most; rounds come no closer. */
const sweepPauseMs = 1_000;
/** After a failure. */
const retryMs = 10_000;
/** The wall clock may be set while a timer waits. */
const timerMsMax = 60_000;

export class ExpirySweeper {
  readonly #deps: ExpirySweeperDeps;
  readonly #wall: SteadyWall;
  #timer: TimerHandle | null = null;
  /** Monotonic time at which the timer rings. */
  #ringsAtMs = 0;
  #isSweeping = false;
  #isRunning = false;

  constructor(deps: ExpirySweeperDeps) {
    this.#deps = deps;
    this.#wall = new SteadyWall(deps.clock);
  }

  /** Looks for what the state has, in a moment, and goes on from there. */
  start(): void {
    this.#isRunning = true;
    this.#wakeAfter(sweepPauseMs);
  }

  /** A value was written that expires then. */
  noted(expiresMs: number): void {
    this.#wakeAfter(expiresMs - this.#deps.clock.wallMs());
  }

  /** A round that is under way writes nothing more. */
  stop(): void {
    this.#isRunning = false;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #wakeAfter(delayMs: number): void {
    if (!this.#isRunning) return;
    const { clock, timers } = this.#deps;
    const boundedMs = Math.min(timerMsMax, Math.max(sweepPauseMs, delayMs));
    const atMs = clock.monotonicMs() + boundedMs;
    if (this.#timer !== null && this.#ringsAtMs <= atMs) return;
    this.#timer?.cancel();
    this.#ringsAtMs = atMs;
    this.#timer = timers.after(boundedMs, () => {
      this.#timer = null;
      this.#sweep();
    });
  }

  #sweep(): void {
    if (this.#isSweeping) {
      this.#wakeAfter(sweepPauseMs);
      return;
    }
    this.#isSweeping = true;
    this.#rounds()
      // The store counts what a write failed with, and a later round finds the same entries.
      .catch(() => this.#wakeAfter(retryMs))
      .finally(() => {
        this.#isSweeping = false;
      });
  }

  async #rounds(): Promise<void> {
    // LevelDB is slow to pass over what it has just deleted. For what is noted before `last`
    // meanwhile there is a timer.
    let last: Expiry | null = null;
    while (this.#isRunning) {
      const earliest: readonly Expiry[] = await this.#deps.earliest(sweepKeysMax, last);
      const nowMs = this.#wall.nowMs();
      const due = firstRound(earliest.filter(({ expiresMs }) => expiresMs <= nowMs));
      if (due.length > 0 && this.#isRunning) await this.#deps.expire(due);
      last = due.at(-1) ?? last;
      const next = earliest[due.length];
      if (next !== undefined && next.expiresMs > nowMs) this.#wakeAfter(next.expiresMs - nowMs);
      if (due.length === 0 || (next !== undefined && next.expiresMs > nowMs)) return;
    }
  }
}

/** As many as one round may take; one at least. */
function firstRound(due: readonly Expiry[]): readonly Expiry[] {
  let bytes = 0;
  const end = due.findIndex(({ key }) => {
    bytes += key.length;
    return bytes > sweepBytesMax;
  });
  return end < 0 ? due : due.slice(0, Math.max(1, end));
}
