/**
 * Another LevelDB for a state whose own takes no writes any more.
 *
 * After a table that it could not write, or found damaged when it merged it, LevelDB refuses writes
 * until all handles of its folder are closed. Reads need theirs. So the state moves to a folder of
 * its own, and reads follow:
 *
 *   refused space   the same tables, which a new LevelDB opens there
 *   damage          built anew from a snapshot and the log (state-rebuild.ts)
 */
import { isThemisError, messageOf, ThemisError } from '../../base/index.js';
import { isTransient, pause, systemFailure } from '../../io/index.js';
import type { StateRebuildReport } from '../../shard/index.js';
import { type LiveSnapshots, readStateMeta, type SwitchedStore } from '../../state/index.js';
import type { Backend, RenewedState } from './backend.js';
import type { ComputeTarget } from './compute-tasks.js';
import type { LogPlace } from './state-reader.js';
import { stateDirectory } from './state-service.js';

/** Time until the second attempt; it doubles up to the longest. */
const retryMs = 50;
const retryMsMax = 1_000;
/** After a state was built it rests so many times as long: a drive may damage each new one. */
const restFactor = 4;

export interface StateRenewalDeps {
  readonly backend: Pick<Backend, 'clock' | 'compute' | 'kernel' | 'openReadHandle' | 'timers'>;
  readonly setting: ComputeTarget;
  readonly handle: SwitchedStore;
  readonly liveSnapshots: LiveSnapshots;
  /** Gives up what the log keeps in reserve. */
  readonly makeRoom: () => Promise<void>;
  /** The log up to everything that is committed. */
  readonly findLog: () => Promise<LogPlace>;
  /** Called after each state that was built anew. */
  readonly rebuilt: () => void;
}

export class StateRenewal {
  readonly #deps: StateRenewalDeps;
  #number = 0;
  readonly #leaving = new Set<Promise<unknown>>();
  #isSpaceShort = false;
  #restsUntilMs = 0;
  #rebuilds = 0;
  #last: StateRebuildReport | null = null;

  constructor(deps: StateRenewalDeps) {
    this.#deps = deps;
  }

  /** Folder of the state that is in use. */
  get path(): string {
    return this.#pathOf(this.#number);
  }

  /** Whether there is no space for the state that is being made. */
  get isSpaceShort(): boolean {
    return this.#isSpaceShort;
  }

  /** Times that the state was built anew. */
  get rebuilds(): number {
    return this.#rebuilds;
  }

  /** The last one of them. */
  get lastRebuild(): StateRebuildReport | null {
    return this.#last;
  }

  /** Resolves when the folders before are removed; the handle is closed. */
  async close(): Promise<void> {
    await Promise.all(this.#leaving);
  }

  /**
   * Builds the state anew where a read found damage and LevelDB still takes writes; the state stays
   * as it is if that cannot be done at once.
   */
  async replace(
    why: ThemisError,
    appliedIndex: number,
    isWanted: () => boolean,
  ): Promise<RenewedState> {
    // The next open has the note of the damage, and says why it cannot be mended.
    const renewed = await this.#rebuild(why, appliedIndex, isWanted).catch(() => null);
    if (renewed !== null) return renewed;
    const { backend, handle } = this.#deps;
    const meta = await readStateMeta(handle, backend.kernel.kernel);
    if (typeof meta === 'string') throw why;
    return { statePath: this.path, meta };
  }

  /**
   * Tries until there is space; rejects with `why` when it is not wanted any more. Throws
   * THEMIS_SNAPSHOT_CORRUPT and THEMIS_LOG_CORRUPT when the state is damaged and cannot be built
   * anew up to `appliedIndex`.
   */
  async renew(
    why: ThemisError,
    appliedIndex: number,
    isWanted: () => boolean,
  ): Promise<RenewedState> {
    if (why.code === 'THEMIS_DISK_FULL' && isWanted()) await this.#deps.makeRoom();
    try {
      for (let pauseMs = 0; ; pauseMs = Math.min(Math.max(retryMs, 2 * pauseMs), retryMsMax)) {
        if (pauseMs > 0) await pause(this.#deps.backend.timers, pauseMs);
        const renewed = await this.#attempt(() =>
          isTransient(why)
            ? this.#copy(appliedIndex, pauseMs > 0)
            : this.#rebuild(why, appliedIndex, isWanted),
        );
        if (renewed !== null) return renewed;
        if (!isWanted()) throw why;
      }
    } finally {
      this.#isSpaceShort = false;
    }
  }

  /** Null when the system refused something for now. */
  async #attempt(work: () => Promise<RenewedState | null>): Promise<RenewedState | null> {
    try {
      return await work();
    } catch (error) {
      const failure = systemFailure('Opening the state again', error);
      if (!isTransient(failure)) throw failure;
      this.#isSpaceShort = failure.code === 'THEMIS_DISK_FULL';
      return null;
    }
  }

  async #copy(appliedIndex: number, isSpaceShort: boolean): Promise<RenewedState | null> {
    const { backend, setting } = this.#deps;
    const copy = { ...setting, from: this.path, to: this.#nextPath, isSpaceShort };
    return (await backend.compute('copy-state', copy)) ? this.#moveOn(appliedIndex) : null;
  }

  async #rebuild(
    why: ThemisError,
    appliedIndex: number,
    isWanted: () => boolean,
  ): Promise<RenewedState | null> {
    const { backend, setting, liveSnapshots, findLog } = this.#deps;
    const { clock, timers } = backend;
    while (clock.monotonicMs() < this.#restsUntilMs && isWanted()) await pause(timers, retryMs);
    const beganMs = clock.monotonicMs();
    const stop = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
    const looks = timers.every(retryMs, () => Atomics.store(stop, 0, isWanted() ? 0 : 1));
    try {
      // Snapshots that are opened from now on read what is not in the new state yet.
      const versions = liveSnapshots.versions().filter((version) => version < appliedIndex);
      const state = { ...setting, to: this.#nextPath, appliedIndex, versions, stop };
      const built = await backend.compute('rebuild-state', { ...state, log: await findLog() });
      if (built === null) return null;
      const { from, firstVersion, historyRecords } = built;
      const renewed = await this.#moveOn(appliedIndex, () => {
        liveSnapshots.startAt(firstVersion);
        // Reads that are under way look for the history of the state before.
        const records = Math.max(historyRecords, liveSnapshots.historyRecords);
        liveSnapshots.setHistoryRecords(records);
      });
      this.#rebuilds++;
      this.#last = { why: why.message, from };
      this.#deps.rebuilt();
      return renewed;
    } catch (error) {
      throw isTransient(error) ? error : cannotRebuild(why, error);
    } finally {
      looks.cancel();
      const nowMs = clock.monotonicMs();
      this.#restsUntilMs = nowMs + restFactor * (nowMs - beganMs);
    }
  }

  /** Reads go to the next folder; `before` is called in the same turn. */
  async #moveOn(appliedIndex: number, before = (): void => undefined): Promise<RenewedState> {
    const { backend, handle } = this.#deps;
    const [from, statePath] = [this.path, this.#nextPath];
    const store = await backend.openReadHandle(statePath);
    const meta = await readStateMeta(store, backend.kernel.kernel);
    if (typeof meta === 'string' || meta.appliedIndex < appliedIndex) {
      await store.close();
      const what = typeof meta === 'string' ? meta : `it ends at ${meta.appliedIndex}`;
      const message = `The state could not be opened again (${what}); open the store again.`;
      throw new ThemisError('THEMIS_STATE_CORRUPT', message);
    }
    this.#number++;
    before();
    this.#leave(from, handle.switchTo(store));
    return { statePath, meta };
  }

  /** Removes a folder behind its last reader. */
  #leave(path: string, closed: Promise<void>): void {
    const { backend, setting } = this.#deps;
    const left: Promise<unknown> = closed
      .then(() => backend.compute('remove-state', { ...setting, statePath: path }))
      // The next open removes the rest.
      .catch(() => undefined)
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
  const message = `${why.message} It could not be rebuilt while the store is open: `;
  return new ThemisError(code, message + messageOf(error), error);
}
