/**
 * Frees the disk space that only a store under writes needs, in a plain store and in a node alike.
 * When writes pause, a cleanup
 *
 *   1  flushes the memtables, so that the reserve need not cover them;
 *   2  joins the short tables that sorted input has left;
 *   3  renews each linked snapshot that keeps replaced tables, or much log;
 *   4  lets the log compress its history, and shrink its spares, ballast and reserve.
 *
 * A log without a history is also replaced by snapshots (store-rest.ts).
 * Compactions go on for a while after the last write, so a long pause has several cleanups.
 */
import { limits } from '../../../runtime/config/index.ts';
import type { TimerHandle } from '../../../runtime/io/index.ts';
import { type Log, spaceLevels } from '../../../storage/wal/index.ts';
import type { Backend } from '../backend/backend.ts';

export interface IdleCleanupDeps {
  readonly backend: Pick<Backend, 'timers' | 'events'>;
  readonly log: Pick<Log, 'appendedBytes' | 'spaceLevel' | 'rest'>;
  /** See StoreRest. */
  readonly rest: { cleanUp(isPaused: () => boolean): Promise<number> };
}

/** The lengths of a pause at which a cleanup runs, in units of `pauseMs`. */
const cleanupPauses: readonly number[] = [1, 3, 6, 9, 18, 36, 72];

/** Invariant: one cleanup runs at a time. It stops at a close, and when writes resume. */
export class IdleCleanup {
  readonly #deps: IdleCleanupDeps;
  readonly #checks: TimerHandle;
  /** The log's appended bytes at the last check, and at the start of the pause. */
  #checkedBytes = 0;
  #pausedBytes = 0;
  #pauses = 0;
  #isRunning = false;
  #isClosed = false;

  constructor(deps: IdleCleanupDeps) {
    this.#deps = deps;
    this.#checks = deps.backend.timers.every(limits.pauseMs, () => this.#check());
  }

  /** Does not wait for a running step; closing its checkpoint does. */
  close(): void {
    this.#isClosed = true;
    this.#checks.cancel();
  }

  #check(): void {
    const { appendedBytes } = this.#deps.log;
    const isPaused = this.#isPausedSince(this.#checkedBytes);
    this.#checkedBytes = appendedBytes;
    // Rare writes add up, and then begin a new pause.
    if (!this.#isPausedSince(this.#pausedBytes)) {
      this.#pausedBytes = appendedBytes;
      this.#pauses = 0;
    }
    if (isPaused && !this.#isRunning && cleanupPauses.includes(++this.#pauses)) void this.#run();
  }

  /** A full disk has its own relief (disk-watch.ts). */
  #isPausedSince(bytes: number): boolean {
    const { appendedBytes, spaceLevel } = this.#deps.log;
    if (this.#isClosed || spaceLevel > spaceLevels.ok) return false;
    return appendedBytes - bytes < limits.pausedBytesMax;
  }

  async #run(): Promise<void> {
    const { backend, log, rest } = this.#deps;
    const beganBytes = log.appendedBytes;
    const isPaused = () => this.#isPausedSince(beganBytes);
    this.#isRunning = true;
    try {
      const stateBytes = await rest.cleanUp(isPaused);
      if (isPaused()) await log.rest(stateBytes);
    } catch (error) {
      if (!this.#isClosed) backend.events.workFailed('The cleanup after writes', error);
    } finally {
      this.#isRunning = false;
    }
  }
}
