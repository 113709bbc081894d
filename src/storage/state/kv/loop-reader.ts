/**
 * Reads LevelDB on the event loop, through the addon's reader and its cache of blocks. It waits for
 * no disk and no lock: it gives up instead, also at damage, and the caller then reads in a thread.
 * Keys are stored keys, and results are in `answer` (query-memory.ts).
 */
import { copiedPart, copyBytes, harmless } from '../../../runtime/base/index.ts';
import type { LevelCalls } from '../../../runtime/kernel/index.ts';
import {
  answer,
  answerEntriesMax,
  numberFields,
  queryBytes,
  queryKeys,
  queryKinds,
  queryNumbers,
  queryStops,
  queryWords,
  wordFields,
} from './query-memory.ts';

/** Makes values pointers: to the key of `prefix` and the value's bytes from `pointerAt` on. */
export interface RangeJoin {
  readonly prefix: Uint8Array;
  readonly pointerAt: number;
}

export function recordKeyOf({ prefix, pointerAt }: RangeJoin, pointer: Uint8Array): Buffer {
  const tailBytes = Math.max(0, pointer.length - pointerAt);
  const key = Buffer.allocUnsafe(prefix.length + tailBytes);
  copyBytes(key, 0, prefix, 0, prefix.length);
  copyBytes(key, prefix.length, pointer, pointerAt, tailBytes);
  return key;
}

export interface SliceQuery {
  readonly kind: number;
  readonly from: Uint8Array;
  /** Not in the range. */
  readonly to: Uint8Array;
  readonly isReverse: boolean;
  readonly limit: number;
  /** Newer records are left out. */
  readonly version: number;
  /** A count stops at a value that expires by this time. */
  readonly countedAfterMs: number;
  readonly join: RangeJoin | undefined;
  /** Whether the blocks that the slice loads stay in the cache. */
  readonly keepsBlocks: boolean;
}

export interface SliceSource {
  /** Reads the start of a range. Returns one of `queryStops`. */
  slice(query: SliceQuery): number;
}

const noPrefix = new Uint8Array(0);

export class LoopReader implements SliceSource {
  /** Bounds the cache after each read. */
  room: { readonly blockBytesMax: number } = { blockBytesMax: 0 };
  cachedBytes = 0;
  /** The token of the caller that has filled the overlay; null while that is empty. */
  overlayOwner: object | null = null;
  readonly #calls: LevelCalls;
  readonly #level: number;
  #isClosed = false;

  constructor(calls: LevelCalls, level: number) {
    this.#calls = calls;
    this.#level = level;
  }

  /** False if it gives up. The answer has no entry, or one whose bytes are the whole record. */
  get(key: Uint8Array): boolean {
    if (key.length > queryKeys.length) return false;
    copyBytes(queryKeys, 0, key, 0, key.length);
    queryWords[wordFields.kind] = queryKinds.get;
    queryWords[wordFields.keepsBlocks] = 1;
    queryWords[wordFields.fromBytes] = key.length;
    queryWords[wordFields.toBytes] = 0;
    queryWords[wordFields.prefixBytes] = 0;
    return this.#run(undefined) !== queryStops.gaveUp;
  }

  /** Without a snapshot it reads the overlay over the newest entries. */
  slice(query: SliceQuery, snapshot?: number): number {
    const { from, to, join } = query;
    const prefix = join?.prefix ?? noPrefix;
    if (from.length + to.length + prefix.length > queryKeys.length) return queryStops.gaveUp;
    queryKeys.set(from);
    queryKeys.set(to, from.length);
    copyBytes(queryKeys, from.length + to.length, prefix, 0, prefix.length);
    queryNumbers[numberFields.version] = query.version;
    queryNumbers[numberFields.countedAfterMs] = query.countedAfterMs;
    queryWords[wordFields.kind] = query.kind;
    queryWords[wordFields.isReverse] = query.isReverse ? 1 : 0;
    queryWords[wordFields.keepsBlocks] = query.keepsBlocks ? 1 : 0;
    queryWords[wordFields.limit] = Math.min(query.limit, answerEntriesMax);
    queryWords[wordFields.fromBytes] = from.length;
    queryWords[wordFields.toBytes] = to.length;
    queryWords[wordFields.prefixBytes] = prefix.length;
    queryWords[wordFields.pointerAt] = join?.pointerAt ?? 0;
    return this.#run(snapshot);
  }

  /** Adds packed entries to the overlay. Those of another owner are removed first. */
  addToOverlay(owner: object, entries: Uint8Array): void {
    if (!this.#isClosed) this.#calls.overlay(this.#level, entries, owner !== this.overlayOwner);
    this.overlayOwner = owner;
  }

  /** Empties the cache and the overlay; a thread frees them. */
  reset(): void {
    if (this.#isClosed) return;
    this.cachedBytes = 0;
    this.overlayOwner = null;
    this.#calls.resetReader(this.#level).catch(harmless('freeing memory cannot fail'));
  }

  /** Later reads give up. */
  close(): void {
    this.#isClosed = true;
    this.cachedBytes = 0;
  }

  #run(snapshot: number | undefined): number {
    if (this.#isClosed) return queryStops.gaveUp;
    queryNumbers[numberFields.cacheBytesMax] = this.room.blockBytesMax;
    answer.clear();
    this.#calls.query(this.#level, queryBytes, snapshot);
    this.cachedBytes = queryNumbers[numberFields.cachedBytes] as number;
    return queryWords[wordFields.stop] as number;
  }
}

/** A copy of the key at which the range of the latest slice goes on. */
export function nextKeyOfSlice(): Buffer {
  return copiedPart(queryKeys, 0, queryWords[wordFields.nextBytes] as number);
}

/** The estimated time of the latest read. */
export function spentNs(): number {
  return queryWords[wordFields.spentNs] as number;
}

/** Whether the latest read has found all its blocks in the cache. */
export function wasCached(): boolean {
  return queryWords[wordFields.misses] === 0;
}
