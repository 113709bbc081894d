/**
 * Gives acknowledged writes a second copy on disk. Until its memtable is flushed, only the log has
 * a write, and the log has no parity. A flush
 *
 *   1  stores the end of the log in the superblock, so that an open notices a shorter log;
 *   2  writes each memtable to a table. Without the addon it syncs LevelDB's own log instead.
 *
 * It follows a pause of `flushCheckMs`, but at most once in `flushIntervalMsMin`. Writes that never
 * pause wait for `flushDelayMsMax`. Unlike idle-cleanup.ts, it counts every write, however short.
 */
import { isThemisError } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { hasDescriptors, type TimerHandle } from '../../../runtime/io/index.ts';
import { isShortOfSpace, type Log, spaceLevels } from '../../../storage/wal/index.ts';
import type { Backend } from '../backend/backend.ts';
import type { RestingShard } from './store-rest.ts';

type FlushedShard = Pick<RestingShard, 'state' | 'checkpoint'>;

export interface StateFlushDeps {
  readonly backend: Pick<Backend, 'timers' | 'events' | 'fileSystem'>;
  readonly directory: string;
  readonly log: Pick<Log, 'appendedBytes' | 'spaceLevel' | 'recordEnd'>;
  /** The states of the log that are open. */
  readonly shards: () => readonly FlushedShard[];
  /** Whether records are applied before they are synced. Default false. */
  readonly isBuffered?: boolean;
}

/** A table, LevelDB's next log and the folder, and as many for a compaction. */
const flushDescriptors = 6;

/** Invariant: one flush runs at a time. */
export class StateFlush {
  readonly #deps: StateFlushDeps;
  readonly #checks: TimerHandle;
  /** `#progress` at the last check, and at the last flush that left no state out. */
  #checked: number;
  #flushed: number;
  /** Both are counted in checks. */
  #sinceFlushMs: number = limits.flushIntervalMsMin;
  #unflushedMs = 0;
  #isRunning = false;
  #isClosed = false;

  constructor(deps: StateFlushDeps) {
    this.#deps = deps;
    this.#checked = this.#progress;
    // An open flushes what it replays, but may have logged records of its own.
    this.#flushed = this.#checked - deps.log.appendedBytes;
    this.#checks = deps.backend.timers.every(limits.flushCheckMs, () => this.#check());
  }

  /** Does not wait for a running flush; closing its state does. */
  close(): void {
    this.#isClosed = true;
    this.#checks.cancel();
  }

  /** Changes with each append and each apply: a follower applies a record long after its append. */
  get #progress(): number {
    const { log, shards } = this.#deps;
    return shards().reduce((sum, { state }) => sum + state.client.appliedIndex, log.appendedBytes);
  }

  #check(): void {
    const progress = this.#progress;
    const isPaused = progress === this.#checked;
    this.#checked = progress;
    this.#sinceFlushMs += limits.flushCheckMs;
    if (this.#isRunning || progress === this.#flushed) return;
    this.#unflushedMs += limits.flushCheckMs;
    const isDue = isPaused || this.#unflushedMs >= limits.flushDelayMsMax;
    if (isDue && this.#sinceFlushMs >= limits.flushIntervalMsMin) void this.#run(progress);
  }

  async #run(progress: number): Promise<void> {
    const { backend, log, shards, isBuffered = false } = this.#deps;
    // A full disk has its own relief (disk-watch.ts).
    if (log.spaceLevel > spaceLevels.ok) return;
    this.#isRunning = true;
    this.#sinceFlushMs = 0;
    this.#unflushedMs = 0;
    // An open refuses a state that is ahead of its log, as a power cut could otherwise leave it.
    const paused = isBuffered ? shards().map(({ state }) => state.client) : [];
    for (const client of paused) client.pause();
    try {
      await log.recordEnd();
      let isComplete = true;
      for (const shard of shards()) if (!(await this.#flush(shard))) isComplete = false;
      if (isComplete) this.#flushed = progress;
    } catch (error) {
      // Log and state report their own failures, and the next write brings another try.
      this.#flushed = progress;
      const isClosed = this.#isClosed || isThemisError(error, 'THEMIS_CLOSED');
      if (!isClosed) backend.events.workFailed('The flush after writes', error);
    } finally {
      for (const client of paused) client.release();
      this.#isRunning = false;
    }
  }

  /** False if the flush must wait: a LevelDB whose flush fails takes no more writes. */
  async #flush({ state: { store, client }, checkpoint }: FlushedShard): Promise<boolean> {
    const { backend, directory } = this.#deps;
    if (this.#isClosed || !checkpoint.mayCompact) return false;
    if (store.tables === undefined) {
      await client.unlessStalled(client.sync());
      return true;
    }
    if (store.tables.unflushedBytes() === 0) return true;
    if (isShortOfSpace(backend.fileSystem, directory, 2)) return false;
    if (!hasDescriptors(backend.fileSystem, flushDescriptors)) return false;
    await store.tables.flush();
    return true;
  }
}
