/**
 * The main loop's interface to the state, which a thread or an inline loop applies after the log.
 * Positions refer to the ring.
 */

import { assert, isThemisError, ThemisError, Waiters } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { DiskLane } from '../../../runtime/io/index.ts';
import { isTransient, keepProcessAlive, queueMicrotask } from '../../../runtime/io/index.ts';
import type { BlobReference, LiveSnapshots, StateControl } from '../../../storage/state/index.ts';
import { isStateBroken } from '../../../storage/tables/index.ts';
import { unitBytes, unitsBetween } from '../../../storage/wal/index.ts';

export interface StateListener {
  /** Everything up to `index` is applied and readable; the ring may be freed up to `position`. */
  applied(index: number, position: number): void;
  /** `isStalled` has become true. */
  stalled(): void;
  /** No readable value refers to these blobs any more, and none will. */
  unreferenced(blobs: readonly BlobReference[]): void;
  /** The state has stopped applying; reads of applied records may still work. */
  failed(error: ThemisError): void;
}

/** Where the state's loop runs: in its thread, or inline in tests. */
export interface StateDriver {
  /** Wakes the loop after shared words have changed. */
  wake(): void;
  /** Wakes it within `limits.applyLingerMs`, so that small writes are applied together. */
  wakeSoon(): void;
  /** Calls `changed` once when the control's signal is no longer `seen`. */
  watch(seen: number, changed: () => void): void;
  /** The error that ended the loop, once the control reports a failure. */
  failure(): Promise<ThemisError>;
  close(): Promise<void>;
}

/**
 * Restarts the loop on another LevelDB, retrying while `isWanted`. With `canStay` it falls back to
 * the same LevelDB.
 */
export type RestartState = (
  why: ThemisError,
  isWanted: () => boolean,
  canStay: boolean,
) => Promise<StateDriver>;

interface AppliedWaiter {
  readonly index: number;
  readonly resolve: () => void;
  readonly reject: (error: ThemisError) => void;
}

export function noSpaceForState(): ThemisError {
  const message = 'The disk has no space to apply earlier writes; free some, then try again.';
  return new ThemisError('THEMIS_DISK_FULL', message);
}

function stateClosed(): ThemisError {
  const message = 'The database was closed while something waited for its state.';
  return new ThemisError('THEMIS_CLOSED', message);
}

/**
 * Invariants: the committed index never falls, and the applied index never passes it; one restart
 * runs at a time; a failure or the close is final, and rejects every waiter, also a later one.
 */
export class StateClient {
  readonly #control: StateControl;
  #driver: StateDriver;
  readonly #listener: StateListener;
  readonly #restart: RestartState | null;
  readonly #lane: DiskLane | undefined;
  #endWait: (() => void) | undefined;
  readonly #waiters: AppliedWaiter[] = [];
  readonly #syncs = new Map<number, AppliedWaiter>();
  /** The reject functions of the pending `unlessStalled` calls. */
  readonly #rejectOnStall = new Set<(error: ThemisError) => void>();
  readonly #restartWaiters = new Waiters();
  #wasStalled = false;
  #isRestartStalled = false;
  #committedIndex: number;
  #appliedIndex: number;
  #appliedPosition: number;
  #watching = false;
  #failure: ThemisError | null = null;
  #isPaused = false;
  #eagerBytes: number = limits.applyEagerBytes;
  #interruption: ThemisError | null = null;
  #restarting: Promise<void> | null = null;
  /** Whether a failed rebuild may fall back to the current LevelDB, which still accepts writes. */
  #canStay = false;
  #isClosing = false;
  /** No restart may begin: the folder is about to be unlocked. */
  #isClosed = false;
  #hasLoopEnded = false;
  /** The newest commit that arrived during `pause`. */
  #next: { readonly position: number; readonly index: number } | null = null;

  /**
   * `committedIndex` is the end of the log, which the state may not have applied yet. `lane` times
   * the waits for the loop, which a hung flush, compaction or sync of the tables stops.
   */
  constructor(
    control: StateControl,
    driver: StateDriver,
    committedIndex: number,
    listener: StateListener,
    restart: RestartState | null = null,
    lane?: DiskLane,
  ) {
    this.#lane = lane;
    this.#control = control;
    this.#listener = listener;
    this.#restart = restart;
    this.#driver = driver;
    this.#appliedPosition = control.appliedPosition;
    this.#appliedIndex = control.appliedIndex;
    this.#committedIndex = committedIndex;
    this.#watch();
  }

  /** The newest index whose effects reads of the store see. */
  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** The error that suspends applying until a restart, or null. */
  get interruption(): ThemisError | null {
    return this.#interruption;
  }

  /** Whether nothing is applied until the disk has space. */
  get isStalled(): boolean {
    if (this.#failure !== null) return this.#failure.code === 'THEMIS_DISK_FULL';
    return this.#isRestartStalled || this.#control.stalled;
  }

  /** Called when an attempt to restart the state has found no disk space. */
  restartStalled(): void {
    this.#isRestartStalled = true;
    this.#noteStall();
  }

  /**
   * Keeps user calls from waiting for disk space: rejects with THEMIS_DISK_FULL if the state stalls
   * before `work` ends. The work itself continues.
   */
  unlessStalled<T>(work: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#rejectOnStall.add(reject);
      work.then(resolve, reject).finally(() => this.#rejectOnStall.delete(reject));
      if (this.isStalled) reject(noSpaceForState());
    });
  }

  /** Resolves with true when everything up to `index` is applied; false if the state stalls. */
  async tryToApply(index: number): Promise<boolean> {
    if (this.#appliedIndex >= index) return true;
    if (this.isStalled) return false;
    try {
      await this.unlessStalled(this.whenApplied(index));
      return true;
    } catch (error) {
      if (isThemisError(error, 'THEMIS_DISK_FULL')) return false;
      throw error;
    }
  }

  /** Like `tryToApply`, and also false once no repair is left: reads of the state still work. */
  applyForRead(index: number): Promise<boolean> {
    return this.tryToApply(index).catch((error: unknown) => {
      if (error !== this.#failure || this.#interruption === null) throw error;
      return false;
    });
  }

  /** Everything up to `index`, which ends at `position`, is committed and may be applied. */
  commit(position: number, index: number): void {
    if (this.#isPaused) {
      this.#next = { position, index };
      return;
    }
    assert(index >= this.#committedIndex, 'the committed index never falls');
    this.#committedIndex = index;
    this.#control.publishCommitted(position);
    // Applying may be delayed, because reads find unapplied writes in the pending index.
    const mayWait =
      this.#waiters.length === 0 &&
      index - this.#appliedIndex < limits.applyEagerRecords &&
      unitsBetween(this.#appliedPosition, position) * unitBytes < this.#eagerBytes;
    if (mayWait) this.#driver.wakeSoon();
    else this.#driver.wake();
    this.#watch();
  }

  /** Applies the committed records without waiting for a larger batch. */
  hurry(): void {
    this.#driver.wake();
  }

  /** The ring must not fill up while applying waits for a larger batch. */
  ringResized(windowBytes: number): void {
    this.#eagerBytes = Math.min(limits.applyEagerBytes, windowBytes / 4);
  }

  /** Restarts the loop on a rebuilt state, if possible, after a read found damage. */
  replace(why: ThemisError): void {
    const hasEnded = this.#failure !== null || this.#isClosing || this.#control.failed;
    if (this.#restart === null || hasEnded) return;
    this.#interruption = why;
    this.#canStay = true;
    this.#control.publishFailure();
    this.#driver.wake();
    if (!this.#watching) this.#changed();
  }

  /** Resolves when no restart is due or running, whatever its result, or when one lacks space. */
  async whenRestarted(): Promise<void> {
    while (this.#control.failed && this.#failure === null && !this.#isClosed && !this.isStalled) {
      const woken = this.#restartWaiters.wait();
      if (!this.#watching) this.#changed();
      await woken;
    }
  }

  /** Applies nothing that is committed from now on, until `release`. */
  pause(): void {
    this.#isPaused = true;
  }

  release(): void {
    const next = this.#next;
    this.#isPaused = false;
    this.#next = null;
    if (next !== null) this.commit(next.position, next.index);
  }

  /** Resolves when everything up to `index` is applied; rejects when the state fails first. */
  whenApplied(index: number): Promise<void> {
    if (this.#appliedIndex >= index) return Promise.resolve();
    const refusal = this.#refusal();
    if (refusal !== null) return Promise.reject(refusal);
    return new Promise((resolve, reject) => {
      this.#waiters.push({ index, resolve, reject });
      this.#driver.wake();
      this.#watch();
    });
  }

  /** Makes the applied records durable; resolves with the durable index. */
  async sync(): Promise<number> {
    await this.#turn({ isDurable: true });
    return this.#control.syncedIndex;
  }

  /** Resolves after a turn of the loop that has applied the committed records. */
  async #turn({ isDurable = false } = {}): Promise<void> {
    const refusal = this.#refusal();
    if (refusal !== null) throw refusal;
    const request = this.#control.requestSync(isDurable);
    const done = new Promise<void>((resolve, reject) => {
      this.#syncs.set(request, { index: 0, resolve, reject });
    });
    this.#driver.wake();
    this.#watch();
    await done;
  }

  /** Resolves when the history of the snapshots that are closed now has been removed. */
  async whenPruned(snapshots: LiveSnapshots): Promise<void> {
    const { released } = snapshots;
    // The loop prunes a part in each turn.
    while (snapshots.historyRecords > 0 && ((this.#control.pruned - released) | 0) < 0) {
      await this.#turn();
    }
  }

  /** Removes from the expiry list the keys whose values were deleted or replaced so far. */
  async purgeExpiries(): Promise<void> {
    // The pass must not begin before the committed records are applied.
    await this.#turn();
    const request = this.#control.requestPurge();
    while (((this.#control.purgeDone - request) | 0) < 0) await this.#turn();
  }

  /** Before a close: ends all waits for disk space. */
  async stopWaiting(): Promise<void> {
    this.#isClosing = true;
    if (this.isStalled) this.#rejectAll(noSpaceForState());
    // Another restart may follow the one that has just ended.
    for (let last: Promise<void> | null = null; last !== this.#restarting;) {
      last = this.#restarting;
      await last;
    }
  }

  /** Ends the loop after it has applied all committed records. */
  async close(): Promise<void> {
    await this.stopWaiting();
    this.#isClosed = true;
    this.#endWait?.();
    this.release();
    this.#control.requestStop();
    this.#driver.wake();
    await this.#driver.close();
    this.#hasLoopEnded = true;
    this.#rejectAll(stateClosed());
  }

  /** The error for a wait that the loop would never end, or null. */
  #refusal(): ThemisError | null {
    if (this.#failure !== null) return this.#failure;
    if (this.#isClosing && this.isStalled) return noSpaceForState();
    return this.#hasLoopEnded ? stateClosed() : null;
  }

  #watch(): void {
    if (this.#watching) return;
    if (this.#hasSeenAll() && this.#syncs.size === 0) return;
    this.#watching = true;
    const seen = this.#control.signal;
    if (this.#hasProgress()) {
      queueMicrotask(() => this.#changed());
      return;
    }
    if (!this.isStalled && !this.#isClosed) this.#endWait = this.#lane?.begin(true);
    this.#driver.watch(seen, () => this.#changed());
  }

  /** The loop publishes the position after the index, and a writer may wait for that room. */
  #hasSeenAll(): boolean {
    if (this.#appliedIndex < this.#committedIndex) return false;
    return this.#appliedPosition === this.#control.committedPosition;
  }

  #hasProgress(): boolean {
    if (this.#control.failed || this.isStalled !== this.#wasStalled) return true;
    if (this.#control.appliedPosition !== this.#appliedPosition) return true;
    if (this.#control.appliedIndex !== this.#appliedIndex) return true;
    return this.#syncs.size > 0 && [...this.#syncs.keys()].some((key) => this.#isDone(key));
  }

  #changed(): void {
    this.#endWait?.();
    this.#watching = false;
    if (this.#control.failed) {
      // Stay in `watching`, so that a commit during the restart does not handle this failure again.
      this.#watching = true;
      this.#restarting = this.#driver
        .failure()
        .then((error) => this.#ended(this.#interruption ?? error))
        .finally(() => this.#restartWaiters.wake());
      return;
    }
    const position = this.#control.appliedPosition;
    const index = this.#control.appliedIndex;
    if (position !== this.#appliedPosition || index !== this.#appliedIndex) {
      assert(index >= this.#appliedIndex, 'the applied index never falls, even in a restart');
      this.#appliedPosition = position;
      this.#appliedIndex = Math.min(index, this.#committedIndex);
      this.#listener.applied(this.#appliedIndex, position);
      this.#resolveWaiters();
    }
    for (const [request, waiter] of this.#syncs) {
      if (!this.#isDone(request)) continue;
      this.#syncs.delete(request);
      waiter.resolve();
    }
    this.#noteStall();
    this.#watch();
  }

  #noteStall(): void {
    const wasStalled = this.#wasStalled;
    this.#wasStalled = this.isStalled;
    if (!this.#wasStalled) return;
    for (const reject of this.#rejectOnStall) reject(noSpaceForState());
    this.#rejectOnStall.clear();
    this.#restartWaiters.wake();
    if (this.#isClosing) this.#rejectAll(noSpaceForState());
    if (!wasStalled) this.#listener.stalled();
  }

  /** Restarts the loop if LevelDB refused writes; any other error fails the state. */
  async #ended(why: ThemisError): Promise<void> {
    if (this.#restart === null || this.#isClosed || !(isTransient(why) || isStateBroken(why))) {
      this.#fail(why);
      return;
    }
    this.#interruption = why;
    // Keeps the process alive: committed records remain to be applied.
    using _alive = keepProcessAlive();
    try {
      await this.#driver.close();
      this.#driver = await this.#restarted(why, this.#restart);
      this.#interruption = null;
      this.#isRestartStalled = false;
      this.#canStay = false;
      this.#watching = false;
      this.#watch();
    } catch (error) {
      this.#fail(isThemisError(error) ? error : why);
    }
  }

  /** Retries, because the new LevelDB may also run out of space before its loop runs. */
  async #restarted(first: ThemisError, restart: RestartState): Promise<StateDriver> {
    for (let why = first; ;) {
      try {
        return await restart(why, () => !this.#isClosing, this.#canStay);
      } catch (error) {
        // Damage in a copy of LevelDB is in the original too, so no later attempt may keep that.
        this.#canStay = false;
        const isNext = isTransient(error) || (isTransient(why) && isStateBroken(error));
        if (this.#isClosing || !isNext) throw error;
        if (isThemisError(error, 'THEMIS_DISK_FULL')) this.restartStalled();
        why = error;
      }
    }
  }

  #isDone(request: number): boolean {
    return this.#control.syncDone - request >= 0;
  }

  #resolveWaiters(): void {
    const ready = this.#waiters.filter((waiter) => waiter.index <= this.#appliedIndex);
    if (ready.length === 0) return;
    const rest = this.#waiters.filter((waiter) => waiter.index > this.#appliedIndex);
    this.#waiters.splice(0, this.#waiters.length, ...rest);
    for (const waiter of ready) waiter.resolve();
  }

  #fail(error: ThemisError): void {
    if (this.#failure !== null) return;
    this.#failure = error;
    this.#rejectAll(error);
    this.#listener.failed(error);
  }

  #rejectAll(error: ThemisError): void {
    for (const waiter of [...this.#waiters.splice(0), ...this.#syncs.values()])
      waiter.reject(error);
    this.#syncs.clear();
  }
}
