/**
 * Replaces the LevelDB of a state when it no longer accepts writes.
 *
 * After LevelDB fails to write a table, or finds one damaged in a compaction, it refuses writes
 * until all handles of its folder are closed. Reads need their handle. So the state moves to a new
 * folder, and reads follow:
 *
 *   no space   a new LevelDB opens the same tables there, and the log replaces the memtables
 *   damage     the state is rebuilt from a snapshot and the log
 *
 * state-rebuild.ts builds both.
 */
import { isDeepStrictEqual } from 'node:util';
import { harmless, isThemisError, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { isTransient, pause, systemFailure } from '../../../runtime/io/index.ts';
import { isNotStarted } from '../../../runtime/pool/index.ts';
import {
  type LiveSnapshots,
  readStateMeta,
  type StateControl,
  type SwitchedStore,
} from '../../../storage/state/index.ts';
import { damageBehind, isDeviceError } from '../../../storage/tables/index.ts';
import type { StateRebuildReport } from '../../contract/index.ts';
import type { Backend, RenewedState } from '../backend/backend.ts';
import type { ComputeTarget } from '../backend/compute-tasks.ts';
import { stateDirectory } from '../folder/state-copy.ts';
import type { LogLocation } from '../log/log-service.ts';
import type { EngineMetrics } from '../metrics/metric-catalog.ts';
import type { StateReplay } from '../recovery/state-rebuild.ts';
import type { StateRepair } from './state-repair.ts';

/** Delay before the second attempt; it doubles up to the maximum. */
const retryMs = 50;
const retryMsMax = 1_000;
/** Pause after a rebuild, as a multiple of its duration: a drive may damage each new state. */
const restFactor = 4;

export interface StateRenewalDeps {
  readonly backend: Pick<
    Backend,
    'events' | 'clock' | 'compute' | 'kernel' | 'openReadHandle' | 'timers'
  >;
  readonly setting: ComputeTarget;
  readonly handle: SwitchedStore;
  readonly liveSnapshots: LiveSnapshots;
  /** Its applied index stands still during a renewal, because the state's loop has ended. */
  readonly control: StateControl;
  readonly repair: StateRepair;
  readonly metrics: EngineMetrics;
  /** Releases the log's reserved space. */
  readonly makeRoom: () => Promise<void>;
  /** Locates the log, including all committed records. */
  readonly findLog: () => Promise<LogLocation>;
  /** See StateReopen. */
  readonly unappliedFrom: number;
  /** Called whenever the new state has found no disk space. */
  readonly stalled: () => void;
}

/**
 * Invariants: reads switch only to a state that has applied as much as the old one; an old folder
 * is removed only after its last reader has closed.
 */
export class StateRenewal {
  readonly #deps: StateRenewalDeps;
  #number = 0;
  readonly #leaving = new Set<Promise<unknown>>();
  #restsUntilMs = 0;
  #rebuilds = 0;
  #last: StateRebuildReport | null = null;
  /** The error that caused the last rebuild, and the applied index at that time. */
  #lastCause: (Pick<ThemisError, 'code' | 'hints'> & { readonly appliedIndex: number }) | null =
    null;

  constructor(deps: StateRenewalDeps) {
    this.#deps = deps;
  }

  /** Folder of the state that is in use. */
  get path(): string {
    return this.#pathOf(this.#number);
  }

  get rebuilds(): number {
    return this.#rebuilds;
  }

  get lastRebuild(): StateRebuildReport | null {
    return this.#last;
  }

  /** Resolves when the earlier folders are removed. The caller has closed the handle. */
  async close(): Promise<void> {
    await Promise.all(this.#leaving);
  }

  /**
   * Rebuilds the state after a read found damage while LevelDB still accepts writes. Keeps the
   * current state if the first attempt fails.
   */
  async replace(why: ThemisError, isWanted: () => boolean): Promise<RenewedState> {
    const renewed = await this.#rebuild(why, isWanted).catch(harmless('`repair` has reported it'));
    if (renewed) return renewed;
    const { backend, handle } = this.#deps;
    const meta = await readStateMeta(handle.current, backend.kernel.kernel);
    if (typeof meta === 'string') throw why;
    return { statePath: this.path, meta };
  }

  /**
   * Retries until there is space; rejects with `why` once `isWanted` is false. Throws
   * THEMIS_SNAPSHOT_CORRUPT and THEMIS_LOG_CORRUPT when the state is damaged and cannot be rebuilt
   * up to its applied index; and `why` when the rebuilt state meets that error again at once.
   */
  async renew(why: ThemisError, isWanted: () => boolean): Promise<RenewedState> {
    const { appliedIndex } = this.#deps.control;
    // The same I/O error at the same index comes from the replayed log, so no rebuild gets past it.
    const isRepeated = isDeepStrictEqual(this.#lastCause, {
      code: why.code,
      hints: why.hints,
      appliedIndex,
    });
    if (why.code === 'THEMIS_IO' && isRepeated) throw why;
    if (why.code === 'THEMIS_DISK_FULL' && isWanted()) await this.#deps.makeRoom();
    const { clock, timers } = this.#deps.backend;
    // A failure is final for writes, and an error of the device may pass.
    const untilMs = clock.monotonicMs() + (isDeviceError(why) ? limits.deviceErrorWaitMs : 0);
    for (let pauseMs = 0; ; pauseMs = Math.min(Math.max(retryMs, 2 * pauseMs), retryMsMax)) {
      if (pauseMs > 0) await pause(timers, pauseMs);
      const renewed = await this.#attempt(clock.monotonicMs() < untilMs, () =>
        isTransient(why) ? this.#reopen(pauseMs > 0, isWanted) : this.#rebuild(why, isWanted),
      );
      if (renewed !== null) return renewed;
      if (!isWanted()) throw why;
    }
  }

  /** Returns null after a transient error, and without a thread; with `mayPass`, after any error. */
  async #attempt(mayPass: boolean, work: () => Promise<RenewedState | null>) {
    try {
      return await work();
    } catch (error) {
      const failure = systemFailure('Opening the state again', error);
      if (!isTransient(failure) && !isNotStarted(failure) && !mayPass) throw failure;
      if (isThemisError(failure, 'THEMIS_DISK_FULL')) this.#deps.stalled();
      return null;
    }
  }

  async #reopen(isSpaceShort: boolean, isWanted: () => boolean): Promise<RenewedState | null> {
    const { backend, unappliedFrom } = this.#deps;
    const built = await this.#build(isWanted, (order) =>
      backend.compute('reopen-state', { ...order, isSpaceShort, unappliedFrom }),
    );
    return built && this.#switchToNext(built);
  }

  /** Runs a task that builds the next state; it stops once `isWanted` is false. */
  async #build<T>(
    isWanted: () => boolean,
    task: (order: StateReplay & ComputeTarget) => Promise<T>,
  ): Promise<T> {
    const { backend, setting, control, liveSnapshots, findLog } = this.#deps;
    const { appliedIndex } = control;
    // Snapshots opened later read `appliedIndex` or above, which the new state has.
    const versions = liveSnapshots.versions().filter((version) => version < appliedIndex);
    const stop = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    const checks = backend.timers.every(retryMs, () => Atomics.store(stop, 0, isWanted() ? 0 : 1));
    try {
      const state = { ...setting, from: this.path, to: this.#nextPath, appliedIndex, versions };
      return await task({ ...state, stop, log: await findLog() });
    } finally {
      checks.cancel();
    }
  }

  async #rebuild(why: ThemisError, isWanted: () => boolean): Promise<RenewedState | null> {
    const { backend, repair, metrics } = this.#deps;
    const { appliedIndex } = this.#deps.control;
    const { clock, timers } = backend;
    while (clock.monotonicMs() < this.#restsUntilMs && isWanted()) await pause(timers, retryMs);
    const [beganMs, path] = [clock.monotonicMs(), this.path];
    try {
      const built = await this.#build(isWanted, (order) =>
        backend.compute('rebuild-state', { ...order, damage: damageBehind(why) }),
      );
      if (built === null) return null;
      const { from } = built;
      const renewed = await this.#switchToNext(built);
      this.#rebuilds++;
      this.#last = { why: why.message, from };
      this.#lastCause = { code: why.code, hints: why.hints, appliedIndex };
      repair.stateRebuilt();
      metrics.stateRebuilds.inc();
      const what = `it was rebuilt from ${from}: ${why.message}`;
      backend.events.repaired({ kind: 'state', path, what });
      return renewed;
    } catch (error) {
      repair.rebuildFailed(why, error);
      throw isTransient(error) || isNotStarted(error) ? error : cannotRebuild(why, error);
    } finally {
      const nowMs = clock.monotonicMs();
      this.#restsUntilMs = nowMs + restFactor * (nowMs - beganMs);
    }
  }

  /** Switches reads to the next folder; see RebuiltState. */
  async #switchToNext(built: { firstVersion?: number; historyRecords: number }) {
    const { backend, handle, control, liveSnapshots } = this.#deps;
    const [from, statePath] = [this.path, this.#nextPath];
    const store = await backend.openReadHandle(statePath, { hasGroups: true });
    const meta = await readStateMeta(store, backend.kernel.kernel);
    if (typeof meta === 'string' || meta.appliedIndex < control.appliedIndex) {
      await store.close();
      const what = typeof meta === 'string' ? meta : `it ends at ${meta.appliedIndex}`;
      const message = `The state could not be opened again (${what}); open the store again.`;
      throw new ThemisError('THEMIS_STATE_CORRUPT', message);
    }
    this.#number++;
    if (built.firstVersion !== undefined) liveSnapshots.startAt(built.firstVersion);
    // Running reads still use the history of the old state.
    liveSnapshots.setHistoryRecords(Math.max(built.historyRecords, liveSnapshots.historyRecords));
    this.#leave(from, handle.switchTo(store));
    return { statePath, meta };
  }

  /** Removes a folder after its last reader has closed. */
  #leave(path: string, closed: Promise<void>): void {
    const { backend, setting } = this.#deps;
    const left: Promise<unknown> = closed
      .then(() => backend.compute('remove-state', { ...setting, statePath: path }))
      .catch(harmless('the next open removes the rest'))
      .finally(() => this.#leaving.delete(left));
    this.#leaving.add(left);
  }

  get #nextPath(): string {
    return this.#pathOf(this.#number + 1);
  }

  #pathOf(number: number): string {
    const path = stateDirectory(this.#deps.setting.directory);
    return number === 0 ? path : `${path}.${number}`;
  }
}

function cannotRebuild(why: ThemisError, error: unknown): ThemisError {
  const code = isThemisError(error) ? error.code : 'THEMIS_STATE_CORRUPT';
  const message =
    `${why.message} It could not be rebuilt while the store is open. Copy out what you need, ` +
    `and open the store again. ${messageOf(error)}`;
  return new ThemisError(code, message, error);
}
