/**
 * Reads a range of stored keys on the event loop, slice by slice, and keeps its position.
 * After a slice that gives up the position is unchanged, so that a thread can read the rest.
 */
import { compareKeys, type KeyInterval, keyAfter } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { KeyGap } from '../cache/key-gaps.ts';
import type { ReadCache } from '../cache/read-cache.ts';
import type { ScannedRange } from '../kv/key-value-store.ts';
import {
  nextKeyOfSlice,
  type RangeJoin,
  type SliceQuery,
  type SliceSource,
  spentNs,
  wasCached,
} from '../kv/loop-reader.ts';
import { answer, queryKinds, queryStops } from '../kv/query-memory.ts';
import { toStoredKey, userKeysEnd } from '../records/state-key.ts';
import { valueKinds } from '../records/state-record.ts';
import type { EntryForm, FormedEntry } from '../records/store-cursor.ts';
import type { HasExpired } from '../records/stored-value.ts';
import { costOfNs, costOfPacked, costs, type LoopBudget } from './loop-budget.ts';
import { isExpired, PageEntries } from './page-entries.ts';

export interface SliceContext {
  readonly budget: LoopBudget;
  readonly cache: ReadCache;
  /** Absent at a snapshot, after which the gap may have been written. */
  readonly foundGap?: (gap: KeyGap) => void;
}

/** The stored keys from `from` up to `to`. */
export interface StoredInterval {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export function storedInterval({ from, to }: KeyInterval): StoredInterval {
  // User keys end where reserved ones begin.
  return { from: toStoredKey(from), to: to === null ? userKeysEnd : toStoredKey(to) };
}

export class RangeSlices {
  isDone = false;
  /** The key at which the range goes on, in its direction; null at its start. */
  next: Uint8Array | null = null;
  readonly #context: SliceContext;
  readonly #interval: StoredInterval;
  readonly #isReverse: boolean;
  readonly #version: number;
  #entries = 0;
  /** Whether the latest slice has missed the cache. A spent budget is no miss. */
  #lacksBlocks = false;

  constructor(
    context: SliceContext,
    interval: StoredInterval,
    isReverse: boolean,
    version: number,
  ) {
    this.#context = context;
    this.#interval = interval;
    this.#isReverse = isReverse;
    this.#version = version;
  }

  /** For the thread that goes on. */
  get rest(): ScannedRange {
    const left = Math.max(0, limits.cachedScanEntriesMax - this.#entries);
    const cachedEntries = this.#lacksBlocks ? left : 0;
    return { gte: this.#from(), lt: this.#to(), reverse: this.#isReverse, cachedEntries };
  }

  /** Leaves up to `limit` entries in `answer`, perhaps none. False if it gives up. */
  read(source: SliceSource, kind: number, limit: number, join?: RangeJoin): boolean {
    if (this.#slice(source, kind, limit, 0, join) === queryStops.gaveUp) return false;
    this.#entries += answer.count;
    this.#context.budget.charge(costOfPacked(answer.count, answer.length));
    return true;
  }

  /** Copies of up to `limit` entries that have not expired, perhaps none. Null if it gives up. */
  entries(
    source: SliceSource,
    form: EntryForm,
    limit: number,
    hasExpired: HasExpired,
  ): FormedEntry[] | null {
    if (!this.read(source, queryKinds.records, limit)) return null;
    const page = new PageEntries(answer.bytes, answer.length, form);
    const entries: FormedEntry[] = [];
    for (let at = 0; at < answer.count; at++) {
      const entry = wholeEntry(page, at);
      if (!isExpired(entry, hasExpired)) entries.push(entry);
    }
    return entries;
  }

  /** `entries` as `ImmediateReads` returns them. */
  pairs(
    source: SliceSource,
    form: EntryForm,
    limit: number,
    hasExpired: HasExpired,
    prefixBytes: number,
  ): FormedEntry[] | null {
    if (!this.read(source, queryKinds.records, limit)) return null;
    const page = new PageEntries(answer.bytes, answer.length, form);
    const isOver = expiryInAnswer(hasExpired);
    const { count } = answer;
    const entries = new Array<FormedEntry>(count);
    let live = 0;
    for (let at = 0; at < count; at++) {
      const keyAt = answer.keyAt(at) + prefixBytes;
      const keyEnd = answer.keyEnd(at);
      if (answer.kind(at) === valueKinds.inline) {
        entries[live++] = page.pair(keyAt, keyEnd, keyEnd, answer.end(at));
      } else if (!isOver(at)) {
        entries[live++] = answer.isInline(at)
          ? page.pair(keyAt, keyEnd, answer.valueAt(at), answer.end(at))
          : (wholeEntry(page, at).slice(0, 2) as FormedEntry);
      }
    }
    return live === count ? entries : entries.slice(0, live);
  }

  /** Passes over some entries, perhaps none, and returns their number. Null if it gives up. */
  skip(source: SliceSource, hasExpired: HasExpired): number | null {
    if (!this.#isReverse) {
      const afterMs = hasExpired.liveAfterMs?.() ?? Number.POSITIVE_INFINITY;
      const stop = this.#slice(source, queryKinds.count, 0, afterMs, undefined);
      if (stop === queryStops.gaveUp) return null;
      if (stop !== queryStops.expiry || answer.count > 0) return answer.count;
    }
    if (!this.read(source, queryKinds.records, limits.skippedEntriesMax)) return null;
    let live = 0;
    const isOver = expiryInAnswer(hasExpired);
    for (let at = 0; at < answer.count; at++) if (!isOver(at)) live++;
    return live;
  }

  #from(): Uint8Array {
    return this.next === null || this.#isReverse ? this.#interval.from : this.next;
  }

  #to(): Uint8Array {
    return this.next === null || !this.#isReverse ? this.#interval.to : keyAfter(this.next);
  }

  /** A slice begins after the gaps that it starts in, and ends before the next one. */
  #slice(
    source: SliceSource,
    kind: number,
    limit: number,
    countedAfterMs: number,
    join: RangeJoin | undefined,
  ): number {
    const { budget, cache } = this.#context;
    if (budget.isOverdrawn) return queryStops.gaveUp;
    const isReverse = this.#isReverse;
    const version = this.#version;
    let from = this.#from();
    let to = this.#to();
    let gap = cache.gaps.first(from, to, isReverse, version);
    while (
      gap !== null &&
      (isReverse ? compareKeys(to, gap.to) : compareKeys(gap.from, from)) <= 0
    ) {
      if (isReverse) to = gap.from;
      else from = gap.to;
      gap = cache.gaps.first(from, to, isReverse, version);
    }
    if (gap !== null && isReverse) from = gap.to;
    else if (gap !== null) to = gap.from;

    const keepsBlocks = this.#entries < limits.cachedScanEntriesMax;
    const query = { kind, from, to, isReverse, limit, version, countedAfterMs, join, keepsBlocks };
    const stop = source.slice(query);
    budget.charge(costs.slice + costOfNs(spentNs()));
    this.#lacksBlocks = !wasCached();
    const isHit = stop !== queryStops.gaveUp && !this.#lacksBlocks;
    if (stop !== queryStops.gaveUp) this.#advance(query, stop, gap);
    (isHit ? cache.rangeMeter?.hits : cache.rangeMeter?.misses)?.inc();
    return stop;
  }

  #advance(query: SliceQuery, stop: number, ahead: KeyGap | null): void {
    const hasEnded = stop === queryStops.end || stop === queryStops.endAfterGap;
    const next = hasEnded ? null : nextKeyOfSlice();
    if (stop === queryStops.gap || stop === queryStops.endAfterGap) {
      this.#context.foundGap?.(gapAfterAnswer(query, next));
    }
    this.next = next ?? ahead?.from ?? null;
    // Backwards, a gap may reach beyond the range.
    this.isDone =
      this.next === null || (hasEnded && compareKeys(this.next, this.#interval.from) < 0);
  }
}

function wholeEntry(page: PageEntries, at: number): FormedEntry {
  const keyEnd = answer.keyEnd(at);
  return page.entry(answer.kind(at), answer.keyAt(at), keyEnd, keyEnd, answer.end(at));
}

/** Returns a test of whether an entry of the answer has expired. It copies few keys. */
export function expiryInAnswer(hasExpired: HasExpired): (entry: number) => boolean {
  let afterMs: number | undefined;
  return (entry) => {
    const expiresMs = answer.expiresMs(entry);
    if (expiresMs === 0) return false;
    afterMs ??= hasExpired.liveAfterMs?.() ?? Number.POSITIVE_INFINITY;
    return expiresMs <= afterMs && hasExpired(expiresMs, answer.key(entry));
  };
}

/** The keys between the answer's last entry and `next`, or the end of the slice. */
function gapAfterAnswer(query: SliceQuery, next: Uint8Array | null): KeyGap {
  const { from, to, isReverse, version, join } = query;
  const lastAt = answer.count - (join === undefined ? 1 : 2);
  const last = lastAt < 0 ? null : toStoredKey(answer.key(lastAt));
  const below = isReverse ? next : last;
  const above = isReverse ? last : next;
  return { from: below === null ? from : keyAfter(below), to: above ?? to, version, isReverse };
}
