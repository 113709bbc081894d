/**
 * Deletes expired values, which reads already skip. It runs where writes are proposed: in a plain
 * store, or at the leader of a shard.
 *
 * One round at a time proposes the deletion of the earliest entries of the expiry list, bounded in
 * keys and bytes. A timer waits for the next expiry; without one there is no timer. A failed round
 * (on a full disk, for example) is retried.
 *
 * Writers can be faster than the sweeper. So while it is *behind*, each written value with a TTL
 * adds two deletions to a *debt*, which the rounds repay. A debt first ends the sweeper's rests,
 * and then makes writes with a TTL wait. The expiry list thus shrinks while the sweeper is behind.
 *
 * A short program ends before the first timer. So until a sweep has caught up, the first write with
 * a TTL and the close each run a bounded *share*. It grows with the values that the program writes.
 */

import type { BackgroundPass, BackgroundScheduler } from '../../../runtime/background/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  type Clock,
  type TimerHandle,
  type Timers,
  type Timing,
  within,
} from '../../../runtime/io/index.ts';
import type { Expiry } from '../../../storage/state/index.ts';

export interface ExpirySweeperDeps extends Timing {
  readonly background: BackgroundScheduler;
  /** `timers` may be faked by the caller's tests, which cannot advance the scheduler's rests. */
  readonly isOnCallerTime: boolean;
  /** Resolves when everything proposed so far is applied. */
  readonly whenApplied: () => Promise<void>;
  /** Reads the expiry list of the applied state after an entry. */
  readonly earliest: (count: number, after: Expiry | null) => Promise<readonly Expiry[]>;
  /** Writes the deletion of these values. */
  readonly expire: (due: readonly Expiry[]) => Promise<void>;
  readonly failed: (error: unknown) => void;
  /** Called when `holdsWriters` may have become false. */
  readonly released: () => void;
  /** Maximum bytes of keys in one round. */
  readonly roundBytesMax: number;
}

/** Maximum values that one round deletes. */
export const sweepKeysMax = 1_000;
/** Deletions for each written value. With more than one, a backlog shrinks. */
const deletionsPerWrite = 2;
/** The debt above which writers wait. */
export const debtMax = 4 * sweepKeysMax;
/** Longest wait of writers for one round. It may wait for a lock whose holder waits for them. */
const holdMsMax = 1_000;
/** A sweep that never catches up returns to the start of the list this often. */
const rescanMs = 10_000;
/** Longest delay from an expiry to its deletion, and shortest interval between rounds. */
const sweepPauseMs = 1_000;
/** Delay after a failed round. */
const retryMs = 10_000;
/** Longest timer, because the wall clock may be adjusted while it waits. */
const timerMsMax = 60_000;

/** `urgent` is like `all`, but does not rest between its rounds. */
type SweepExtent = 'share' | 'all' | 'urgent';

/**
 * Invariants: one sweep runs at a time; there is one timer at most, and none after `stop`; a debt
 * exists only during a sweep, so a failed sweep holds no writer.
 */
export class ExpirySweeper {
  readonly #deps: ExpirySweeperDeps;
  readonly #wall: SteadyWall;
  #timer: TimerHandle | null = null;
  /** Monotonic time at which the timer fires. */
  #firesAtMs = 0;
  #sweeping: Promise<void> | null = null;
  /** The values that shares may still delete; null once a sweep has caught up. */
  #share: number | null = sweepKeysMax;
  /** Null unless the running sweep is behind. */
  #debt: number | null = null;
  /** The expiry of the earliest entry that was found due and is not deleted yet. */
  #oldestMs: number | null = null;
  #pass: BackgroundPass | null = null;
  #hasWritten = false;
  #isRunning = false;

  constructor(deps: ExpirySweeperDeps) {
    this.#deps = deps;
    this.#wall = new SteadyWall(deps.clock);
  }

  /** Whether writes with a TTL must wait. */
  get holdsWriters(): boolean {
    return this.#debt !== null && this.#debt > debtMax;
  }

  /** How long the earliest entry that a sweep has found is overdue; 0 without one. */
  get lagMs(): number {
    return this.#oldestMs === null ? 0 : Math.max(0, this.#wall.nowMs() - this.#oldestMs);
  }

  /** Schedules a first round, which reads the expiry list of the state. */
  start(): void {
    this.#isRunning = true;
    this.#wakeAfter(sweepPauseMs);
  }

  /** Called with the expiry time of a written value. */
  schedule(expiresMs: number): void {
    this.#wakeAfter(expiresMs - this.#deps.clock.wallMs());
    if (this.#debt !== null) this.#debt += deletionsPerWrite;
    if (this.#share === null) return;
    this.#share += deletionsPerWrite;
    if (!this.#hasWritten) void this.#sweep('share');
    this.#hasWritten = true;
  }

  /** Runs the rest of the share before a close. `timers` bound the wait. Never rejects. */
  async finish(timers: Timers): Promise<void> {
    if (this.#share === null || !this.#isRunning) return;
    // The close waits for the running sweep, so that must not rest.
    this.#pass?.end();
    const swept = Promise.resolve(this.#sweeping).then(() => this.#sweep('share'));
    await within(timers, limits.closeSweepMs, swept);
    this.stop();
  }

  /** Deletes the values that are due, at full speed. Does nothing while stopped. Never rejects. */
  async drain(): Promise<void> {
    this.#pass?.end();
    await this.#sweeping;
    if (this.#isRunning) await this.#sweep('urgent');
  }

  /** A running round writes nothing after this. */
  stop(): void {
    this.#isRunning = false;
    this.#pass?.end();
    this.#timer?.cancel();
    this.#timer = null;
    this.#oldestMs = null;
  }

  #setDebt(debt: number | null): void {
    const wasHolding = this.holdsWriters;
    this.#debt = debt;
    if (wasHolding) this.#deps.released();
  }

  #wakeAfter(delayMs: number): void {
    if (!this.#isRunning) return;
    const { clock, timers } = this.#deps;
    const boundedMs = Math.min(timerMsMax, Math.max(sweepPauseMs, delayMs));
    const atMs = clock.monotonicMs() + boundedMs;
    if (this.#timer !== null && this.#firesAtMs <= atMs) return;
    this.#timer?.cancel();
    this.#firesAtMs = atMs;
    this.#timer = timers.after(boundedMs, () => {
      this.#timer = null;
      if (this.#sweeping === null) void this.#sweep('all');
      else this.#wakeAfter(sweepPauseMs);
    });
  }

  /** Joins the running sweep, if there is one. */
  #sweep(extent: SweepExtent): Promise<void> {
    this.#sweeping ??= this.#rounds(extent)
      .catch((error: unknown) => {
        if (this.#isRunning) this.#deps.failed(error);
        this.#wakeAfter(retryMs);
      })
      .finally(() => {
        this.#pass?.end();
        this.#pass = null;
        this.#sweeping = null;
        this.#setDebt(null);
      });
    return this.#sweeping;
  }

  async #rounds(extent: SweepExtent): Promise<void> {
    // LevelDB is slow to skip fresh tombstones. A timer covers entries that are added before `last`
    // meanwhile.
    let last: Expiry | null = null;
    let count = sweepKeysMax;
    const { background, isOnCallerTime, clock, roundBytesMax } = this.#deps;
    let rescanAtMs = clock.monotonicMs() + rescanMs;
    const isBlocking = () => (this.#debt ?? 0) >= sweepKeysMax;
    if (extent === 'all' && !isOnCallerTime)
      this.#pass = background.begin('expiry', { isBlocking });
    // A share looks for the values of earlier programs, and need not wait for the state.
    if (extent !== 'share') await this.#deps.whenApplied();
    while (this.#isRunning && (extent !== 'share' || (this.#share ?? 0) > 0)) {
      if (this.#pass !== null) await this.#pass.next();
      if (!this.#isRunning) return;
      if (clock.monotonicMs() >= rescanAtMs) {
        await this.#deps.whenApplied();
        rescanAtMs = clock.monotonicMs() + rescanMs;
        last = null;
      }
      const earliest: readonly Expiry[] = await this.#deps.earliest(count, last);
      const nowMs = this.#wall.nowMs();
      const overdue = earliest.filter(({ expiresMs }) => expiresMs <= nowMs);
      const due = firstRound(overdue, roundBytesMax);
      if (this.#isRunning) await this.#delete(due);
      if (this.#share !== null) this.#share -= due.length;
      last = due.at(-1) ?? last;
      // With long keys a round takes few entries, and the next one would read the rest again.
      count = Math.min(sweepKeysMax, 2 * due.length);
      const next = earliest[due.length];
      if (next !== undefined && next.expiresMs > nowMs) this.#wakeAfter(next.expiresMs - nowMs);
      if (due.length > 0 && (next === undefined || next.expiresMs <= nowMs)) continue;
      this.#oldestMs = null;
      break;
    }
    if (extent !== 'share') this.#share = null;
  }

  async #delete(due: readonly Expiry[]): Promise<void> {
    this.#oldestMs = due[0]?.expiresMs ?? null;
    this.#setDebt(this.lagMs > limits.expiryLagMs ? (this.#debt ?? 0) : null);
    if (due.length === 0) return;
    const release = () => this.#setDebt(null);
    const timer = this.#debt === null ? null : this.#deps.timers.after(holdMsMax, release);
    await this.#deps.expire(due).finally(() => timer?.cancel());
    if (this.#debt !== null) this.#setDebt(Math.max(0, this.#debt - due.length));
  }
}

/** The entries that fit one round; at least one. */
function firstRound(due: readonly Expiry[], bytesMax: number): readonly Expiry[] {
  let bytes = 0;
  const end = due.findIndex(({ key }) => {
    bytes += key.length;
    return bytes > bytesMax;
  });
  return end < 0 ? due : due.slice(0, Math.max(1, end));
}

/** How long a forward step of the wall clock must last before it is trusted. */
export const steadyMs = 60_000;
/** A larger gain of the wall clock between two readings counts as a step. */
const gainMsMax = 1_000;

/**
 * Wall time for irreversible actions. A forward step of the clock is followed once it has lasted a
 * minute, a backward step at once. A resume from sleep looks like a forward step.
 *
 * Invariant: the result is never ahead of the wall clock.
 */
class SteadyWall {
  readonly #clock: Clock;
  /** The accepted difference of wall time and monotonic time. */
  #offsetMs: number;
  /** Monotonic time when a step forward was first seen, or null. */
  #steppedAtMs: number | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#offsetMs = clock.wallMs() - clock.monotonicMs();
  }

  /** Milliseconds since 1970. */
  nowMs(): number {
    const monotonicMs = this.#clock.monotonicMs();
    const offsetMs = this.#clock.wallMs() - monotonicMs;
    if (offsetMs <= this.#offsetMs + gainMsMax) this.#steppedAtMs = null;
    else this.#steppedAtMs ??= monotonicMs;
    const isTrusted = this.#steppedAtMs === null || monotonicMs - this.#steppedAtMs >= steadyMs;
    if (isTrusted) {
      this.#offsetMs = offsetMs;
      this.#steppedAtMs = null;
    }
    return monotonicMs + this.#offsetMs;
  }
}
