/**
 * A scan of shards at the nodes that led them when it began, all at one moment. While nothing was
 * returned, it can start over at the next leaders; after that only these nodes have the versions
 * that it reads.
 */
import { isThemisError, ThemisError } from '../base/index.js';
import { HoldingCursor, type ScanPoint } from '../shard/index.js';
import type { KeyRange, StoreCursor, StoreEntry } from '../state/index.js';
import { MergedCursor } from '../transaction/index.js';
import { holdMoment } from './moment.js';
import { isLeaderLost, type ShardLeader } from './shard-leader.js';

const newest = { kind: 'newest' } as const;
const settled = { kind: 'settled' } as const;
/** Pause between two attempts to begin, in milliseconds, and their number: ten seconds in all. */
const pauseMs = 20;
const attemptsMax = 500;

/** Where a scan reads, by one slot map. */
export interface ScannedShards {
  /** Leaders of the shards that have keys of the range. */
  readonly leaders: readonly ShardLeader[];
  /** Leaders of all shards. */
  readonly all: readonly ShardLeader[];
  /** Resolves when there is a later map. */
  readonly moved: () => Promise<void>;
}

export class ShardsCursor implements StoreCursor {
  readonly #find: () => ScannedShards;
  readonly #range: KeyRange;
  #shards: ScannedShards;
  #hasMoved = false;
  /** The range lies in one shard, where transactions over several are committing. */
  #isCommitting = false;
  /** Null until every shard has a leader. */
  #cursor: StoreCursor | null;
  #target: Uint8Array | null = null;
  #hasReturned = false;

  /** Opens at the current versions, if the leaders are known. */
  constructor(find: () => ScannedShards, range: KeyRange) {
    this.#find = find;
    this.#range = range;
    this.#shards = find();
    this.#cursor = this.#open();
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    for (let attempt = 1; ; attempt++) {
      const cursor = this.#cursor ?? (await this.#begin());
      try {
        const entries = (await cursor?.nextv(count)) ?? null;
        if (entries !== null) {
          this.#hasReturned = true;
          return entries;
        }
      } catch (error) {
        this.#isCommitting ||= isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT');
        this.#hasMoved ||= isThemisError(error, 'THEMIS_SLOT_MOVED');
        if (!this.#isCommitting && !this.#hasMoved && !isLeaderLost(error)) throw error;
        if (this.#hasReturned || attempt === attemptsMax) throw scanLost(error);
        await this.close();
      }
      if (attempt === attemptsMax) throw scanLost();
      if (attempt > 1) await this.#shards.leaders[0]?.pause(pauseMs);
    }
  }

  seek(target: Uint8Array): void {
    this.#target = target;
    this.#cursor?.seek(target);
  }

  async close(): Promise<void> {
    const cursor = this.#cursor;
    this.#cursor = null;
    // A failed cursor may throw the same error again.
    const closed = cursor?.close().catch(() => undefined);
    // A cursor that has returned nothing may wait forever for a write that its leader lost.
    if (this.#hasReturned) await closed;
  }

  /** Null when a leader was lost meanwhile, or must first end transactions of an earlier one. */
  async #begin(): Promise<StoreCursor | null> {
    if (this.#hasMoved) {
      await this.#shards.moved();
      this.#hasMoved = false;
    }
    this.#shards = this.#find();
    // Only a leader answers, so each is known then.
    await Promise.all(this.#shards.leaders.map((leader) => leader.whenFound()));
    this.#cursor = this.#open();
    if (this.#target !== null) this.#cursor?.seek(this.#target);
    return this.#cursor;
  }

  #open(): StoreCursor | null {
    try {
      return this.#opened();
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_SLOT_MOVED')) throw error;
      this.#hasMoved = true;
      return null;
    }
  }

  #opened(): StoreCursor | null {
    const { leaders, all } = this.#shards;
    if (!all.some(({ current }) => current?.isRemote)) {
      return openedHere(leaders, this.#range, newest);
    }
    try {
      const isOne = leaders.length === 1 && !this.#isCommitting;
      if (isOne) return openedHere(leaders, this.#range, settled);
    } catch (error) {
      if (!isThemisError(error, 'THEMIS_TRANSACTION_CONFLICT')) throw error;
      this.#isCommitting = true;
    }
    return openedAcross(all, this.#range);
  }
}

/** Opens over remote shards. */
function openedAcross(leaders: readonly ShardLeader[], range: KeyRange): StoreCursor | null {
  try {
    const held = holdMoment(leaders);
    const cursors = held.map((shard) => shard.iterate(range));
    return new HoldingCursor(new MergedCursor(cursors, range.reverse === true), () => {
      for (const shard of held) shard.release();
    });
  } catch (error) {
    if (isThemisError(error, 'THEMIS_UNAVAILABLE')) return null;
    throw error;
  }
}

/** Opens within one tick, or over one shard. */
function openedHere(
  leaders: readonly ShardLeader[],
  range: KeyRange,
  at: ScanPoint,
): StoreCursor | null {
  const cursors: StoreCursor[] = [];
  try {
    for (const { current } of leaders) {
      if (current === null) break;
      cursors.push(current.iterate(range, at));
    }
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_NOT_LEADER')) {
      closeUnread(cursors);
      throw error;
    }
  }
  if (cursors.length === leaders.length) return new MergedCursor(cursors, range.reverse === true);
  closeUnread(cursors);
  return null;
}

function closeUnread(cursors: readonly StoreCursor[]): void {
  for (const cursor of cursors) cursor.close().catch(() => undefined); // Nothing was read.
}

function scanLost(cause?: unknown): ThemisError {
  const message = 'A node that this scan reads cannot continue it. Start the scan again.';
  return new ThemisError('THEMIS_UNAVAILABLE', message, cause);
}
