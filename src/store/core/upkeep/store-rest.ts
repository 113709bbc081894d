/**
 * Brings a log and its states to rest, when their writes pause and when they close.
 *
 *   1  seal       a long log begins a short segment
 *   2  clean up   flush each memtable, and renew each linked snapshot (idle-cleanup.ts)
 *   3  replace    snapshots that reach into the new segment, so that the sealed ones go
 *
 * A close ends all compactions first, and waits for `closeRestMs` at most.
 *
 * These are the steps of a running store, so a crash or a deadline between any two loses nothing.
 * A log with a history is not sealed: the unused part of a segment would count as history.
 */
import { harmless, MiB } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { within } from '../../../runtime/io/index.ts';
import {
  isShortOfSpace,
  type Log,
  shortestSegmentBytes,
  spaceLevels,
} from '../../../storage/wal/index.ts';
import type { Backend, OpenState } from '../backend/backend.ts';
import { logBytesOf, segmentSizesOf, sumOf } from '../backend/light-folder.ts';
import type { WatchHistory } from '../log/watch-history.ts';
import type { Checkpoint } from './checkpoint.ts';

export interface RestingShard {
  readonly state: OpenState;
  /** See ShardSpace. */
  readonly space: { cleanUp(isPaused: () => boolean): Promise<number> };
  readonly checkpoint: Checkpoint;
}

export interface StoreRestDeps {
  readonly backend: Pick<Backend, 'fileSystem' | 'timers' | 'keepAlive'>;
  readonly directory: string;
  readonly log: Log;
  /** The log's last segment at the open. */
  readonly firstSequence: number;
  readonly history: WatchHistory;
  /** The states of the log that are open. */
  readonly shards: () => readonly RestingShard[];
  /** Default: always. */
  readonly maySeal?: () => boolean;
  /** Step 3, around `cleanUp`, which is step 2. Both resolve with the size of the states. */
  readonly replaceLog: (cleanUp: () => Promise<number>) => Promise<number>;
  /** Ends each cleanup that no write has interrupted, also one whose log was too short to seal. */
  readonly rested?: () => Promise<void>;
}

/** The first two segments of a log are shorter together. */
const longLogBytesMin = 2 * MiB;
/** Two new copies of a state must free much more than they write. */
const logPerCopiedByte = 4;

/** After so many closes have missed their deadline, the next try waits for another segment. */
const missedClosesMax = 4;

export class StoreRest {
  readonly #deps: StoreRestDeps;
  /** The cleanup that runs or ran last; never rejects. */
  #last: Promise<unknown> = Promise.resolve();
  #isHolding = false;
  /** The close waits no longer. */
  #isLate = false;

  constructor(deps: StoreRestDeps) {
    this.#deps = deps;
  }

  /** See ShardSpace.cleanUp. Runs after the previous cleanup. */
  cleanUp(isPaused: () => boolean): Promise<number> {
    return this.#afterLast(async () => {
      let stateBytes = 0;
      for (const { space } of this.#deps.shards()) {
        stateBytes += await space.cleanUp(isPaused);
        if (!isPaused()) return Number.POSITIVE_INFINITY;
      }
      return stateBytes;
    });
  }

  /** Never rejects. The rest of the close aborts a step that is still running. */
  async beforeClose(): Promise<void> {
    const { backend, shards } = this.#deps;
    const rested = this.#restForClose().catch(harmless('the folder only stays larger'));
    await within(backend.timers, limits.closeRestMs, rested).finally(backend.keepAlive());
    this.#isLate = true;
    if (this.#isHolding) for (const { state } of shards()) state.store.tables?.beginCompactions();
  }

  async #restForClose(): Promise<void> {
    const { log, history, shards } = this.#deps;
    if (!(await this.#isCloseDue()) || !this.#hasRoom) return;
    history.release();
    for (const { checkpoint } of shards()) checkpoint.hurry();
    if (this.#isLate) return;
    // A new snapshot would keep every table that a compaction replaces after it.
    this.#isHolding = true;
    for (const { state } of shards()) state.store.tables?.holdCompactions();
    const stateBytes = await this.#afterLast(async () => {
      return sumOf(await Promise.all(shards().map(({ space }) => space.cleanUp(() => false))));
    });
    if (!this.#isLate) await log.rest(stateBytes);
  }

  /** After a run that wrote much, and after any run that finds a long log, as a kill leaves it. */
  async #isCloseDue(): Promise<boolean> {
    const { backend, directory, log, firstSequence } = this.#deps;
    if (log.appendedBytes >= MiB) return true;
    if (log.appendedBytes > 0 && (await log.status()).sequence !== firstSequence) return true;
    if (!(await this.#shouldSeal())) return false;
    // Each close that missed its deadline has left a short segment.
    const last = segmentSizesOf(backend.fileSystem, directory).slice(-missedClosesMax);
    return last.some((bytes) => bytes > shortestSegmentBytes);
  }

  #afterLast(cleanUp: () => Promise<number>): Promise<number> {
    const cleaned = this.#last.then(async () => {
      const stateBytes = await ((await this.#shouldSeal()) ? this.#seal(cleanUp) : cleanUp());
      if (Number.isFinite(stateBytes)) await this.#deps.rested?.();
      return stateBytes;
    });
    this.#last = cleaned.catch(harmless('the caller awaits the same promise'));
    return cleaned;
  }

  async #seal(cleanUp: () => Promise<number>): Promise<number> {
    await this.#deps.log.sealSegment();
    return this.#deps.replaceLog(async () => {
      const stateBytes = await cleanUp();
      return this.#hasRoom ? stateBytes : Number.POSITIVE_INFINITY;
    });
  }

  get #hasRoom(): boolean {
    const { backend, directory, log, shards } = this.#deps;
    if (log.spaceLevel > spaceLevels.ok) return false;
    if (!shards().every(({ checkpoint }) => checkpoint.mayCompact)) return false;
    // The log measures only after a write, and another program may have filled the disk since.
    return !isShortOfSpace(backend.fileSystem, directory, 2);
  }

  async #shouldSeal(): Promise<boolean> {
    const { backend, directory, history, shards, maySeal } = this.#deps;
    if (history.isKept || maySeal?.() === false) return false;
    const segmentsBytes = logBytesOf(backend.fileSystem, directory);
    if (segmentsBytes <= longLogBytesMin || !this.#hasRoom) return false;
    return segmentsBytes > sumOf(await Promise.all(shards().map(worthSnapshotBytes)));
  }
}

/** Step 3 for a plain store. For `mark` see Store.mark. */
export async function replacePlainLog(
  checkpoint: Checkpoint,
  mark: () => Promise<number>,
  cleanUp: () => Promise<number>,
): Promise<number> {
  // This record stays: from an empty log, an open could not tell that records are missing.
  const markedAt = await mark();
  const stateBytes = await cleanUp();
  if (!Number.isFinite(stateBytes)) return stateBytes;
  if (checkpoint.index < markedAt) await checkpoint.take();
  if (checkpoint.newest?.kind === 'copy') {
    // The log reaches back to the older of two copies.
    await mark();
    await checkpoint.take();
  }
  return checkpoint.newest?.bytes ?? stateBytes;
}

/** Bytes of log that are worth a snapshot, whose cost grows with the state. */
async function worthSnapshotBytes({ state, checkpoint }: RestingShard): Promise<number> {
  const { newest } = checkpoint;
  if (newest?.kind === 'copy') return logPerCopiedByte * newest.bytes;
  if (state.store.tables !== undefined) return checkpoint.linkedIntervalMin;
  const stateBytes = await state.store.approximateBytes(Buffer.alloc(0), Buffer.of(0xff, 0xff));
  return logPerCopiedByte * stateBytes;
}
