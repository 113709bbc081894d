/**
 * Brings a plain store to rest, when its writes pause and when it closes. It adds to the cleanup of
 * the state (idle-cleanup.ts) what only a log with a single state can do:
 *
 *   1  seal       a long log begins a short segment, with one empty record
 *   2  clean up   flush the memtable, and renew a linked snapshot
 *   3  snapshot   one that has the empty record, so that the sealed segments go
 *
 * A close ends all compactions first, and waits for `closeRestMs` at most.
 *
 * These are the steps of a running store, so a crash or a deadline between any two loses nothing.
 * A log with a history is not sealed: the unused part of a segment would count as history.
 */
import { harmless, MiB } from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import { within } from '../../../runtime/io/index.js';
import { isShortOfSpace, type Log, spaceLevels } from '../../../storage/wal/index.js';
import type { Backend } from '../backend/backend.js';
import type { OpenState } from '../backend/open-state.js';
import type { WatchHistory } from '../log/watch-history.js';
import type { Checkpoint } from './checkpoint.js';

export interface StoreRestDeps {
  readonly backend: Pick<Backend, 'fileSystem' | 'timers' | 'keepAlive'>;
  readonly log: Log;
  /** The log's last segment at the open. */
  readonly firstSequence: number;
  readonly state: OpenState;
  /** See ShardSpace. */
  readonly space: { cleanUp(isPaused: () => boolean): Promise<number> };
  readonly checkpoint: Checkpoint;
  readonly history: WatchHistory;
  /** See Store.mark. */
  readonly mark: () => Promise<number>;
}

/** The first two segments of a log are shorter together. */
const longLogBytesMin = 2 * MiB;
/** Two new copies of a state must free much more than they write. */
const logPerCopiedByte = 4;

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
    const cleaned = this.#last.then(() => this.#cleanUp(isPaused));
    this.#last = cleaned.catch(harmless('the caller awaits the same promise'));
    return cleaned;
  }

  /** Never rejects. The rest of the close aborts a step that is still running. */
  async beforeClose(): Promise<void> {
    const { backend, log, state } = this.#deps;
    if (log.appendedBytes === 0) return;
    const rested = this.#restForClose().catch(harmless('the folder only stays larger'));
    await within(backend.timers, limits.closeRestMs, rested).finally(backend.keepAlive());
    this.#isLate = true;
    if (this.#isHolding) state.store.tables?.beginCompactions();
  }

  async #restForClose(): Promise<void> {
    const { log, firstSequence, state, checkpoint, history } = this.#deps;
    // A store that misses the deadline must not try again after each of a few writes.
    const isBrief = log.appendedBytes < MiB && (await log.status()).sequence === firstSequence;
    if (isBrief || !this.#hasRoom) return;
    history.release();
    checkpoint.hurry();
    if (this.#isLate) return;
    // The new snapshot would keep every table that a compaction replaces after it.
    this.#isHolding = true;
    state.store.tables?.holdCompactions();
    const stateBytes = await this.cleanUp(() => false);
    if (!this.#isLate) await log.rest(stateBytes);
  }

  async #cleanUp(isPaused: () => boolean): Promise<number> {
    const { log, space, checkpoint, mark } = this.#deps;
    if (!(await this.#shouldSeal())) return space.cleanUp(isPaused);
    await log.sealSegment();
    // This record stays: from an empty log, an open could not tell that records are missing.
    const markedAt = await mark();
    const stateBytes = await space.cleanUp(isPaused);
    if (!Number.isFinite(stateBytes) || !this.#hasRoom) return stateBytes;
    if (checkpoint.index < markedAt) await checkpoint.take();
    if (checkpoint.newest?.kind === 'copy') {
      // The log reaches back to the older of two copies.
      await mark();
      await checkpoint.take();
    }
    return checkpoint.newest?.bytes ?? stateBytes;
  }

  get #hasRoom(): boolean {
    const { backend, log, state, checkpoint } = this.#deps;
    if (!checkpoint.mayCompact || log.spaceLevel > spaceLevels.ok) return false;
    // The log measures only after a write, and another program may have filled the disk since.
    return !isShortOfSpace(backend.fileSystem, state.setting.directory, 2);
  }

  async #shouldSeal(): Promise<boolean> {
    const { log, history } = this.#deps;
    if (history.isKept) return false;
    const { segmentsBytes } = await log.usage();
    if (segmentsBytes <= longLogBytesMin || !this.#hasRoom) return false;
    return segmentsBytes > (await this.#worthSnapshotBytes());
  }

  /** Bytes of log that are worth a snapshot, whose cost grows with the state. */
  async #worthSnapshotBytes(): Promise<number> {
    const { state, checkpoint } = this.#deps;
    const { newest } = checkpoint;
    if (newest?.kind === 'copy') return logPerCopiedByte * newest.bytes;
    if (state.store.tables !== undefined) return checkpoint.linkedIntervalMin;
    const stateBytes = await state.store.approximateBytes(Buffer.alloc(0), Buffer.of(0xff, 0xff));
    return logPerCopiedByte * stateBytes;
  }
}
