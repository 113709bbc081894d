/**
 * Iterates over the state at a version: over the cached part of the range, then over the store as
 * it was when the cursor was created. A short range that is cached needs neither thread nor disk.
 */

import {
  intervalBetween,
  intervalFrom,
  intervalOf,
  type KeyInterval,
  type KeyRange,
  keyAfter,
  ThemisError,
} from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import { isExpired } from '../cache/page-entries.js';
import type { RangeCache } from '../cache/range-cache.js';
import type { KeyValueSnapshot, KeyValueStore } from '../kv/key-value-store.js';
import type { LiveSnapshots } from '../records/live-snapshots.js';
import { asBytes, type EntryForm, type FormedEntry } from '../records/store-cursor.js';
import type { HasExpired, VersionedEntry } from '../records/stored-value.js';
import { costOfEntries, type LoopBudget } from './loop-budget.js';
import type { RecordPage } from './record-page.js';
import { VersionedRecords } from './versioned-records.js';

/** Maximum entries per cursor that are read from or added to the cache. A count has no maximum. */
const cachedEntriesMax = 1_000;

export interface VersionedCursorDeps {
  readonly store: KeyValueStore;
  readonly kernel: Kernel;
  readonly live: LiveSnapshots;
  readonly range: KeyRange;
  readonly version: number;
  /** Null if caching is off. */
  readonly cache: RangeCache | null;
  readonly budget: LoopBudget;
  /** Upper bound on the versions in the store when the cursor is created. */
  readonly newest: number;
  /** Called with the error of a failed read. */
  readonly failed: (error: unknown) => void;
  readonly hasExpired: HasExpired;
}

export class VersionedCursor {
  readonly #deps: VersionedCursorDeps;
  readonly #isReverse: boolean;
  readonly #range: KeyInterval | null;
  readonly #snapshot: KeyValueSnapshot;
  readonly #hasHistory: boolean;
  /** The cache's mark when the snapshot was taken. */
  readonly #mark: number;
  /** The part of the range that is not read yet. */
  #rest: KeyInterval | null;
  /** Opened when the cache has no more entries. */
  #records: VersionedRecords | null = null;
  #hasMoved = false;
  #hasRead = false;
  /** Remaining entries that may be read from or added to the cache. */
  #cacheable: number = cachedEntriesMax;
  #closed = false;

  constructor(deps: VersionedCursorDeps) {
    const { store, live, range, cache } = deps;
    this.#deps = deps;
    this.#isReverse = range.reverse === true;
    this.#range = intervalOf(range);
    this.#rest = this.#range;
    this.#snapshot = store.snapshot();
    // Read after taking the snapshot: the count is raised before history records are written.
    this.#hasHistory = live.historyRecords !== 0;
    this.#mark = cache?.mark ?? 0;
  }

  /** Up to `count` further entries, perhaps fewer; none only at the end. One call at a time. */
  nextv(count: number): Promise<VersionedEntry[]> {
    return this.nextIn(asBytes, count) as Promise<VersionedEntry[]>;
  }

  async nextIn(form: EntryForm, count: number): Promise<FormedEntry[]> {
    const { budget, failed } = this.#deps;
    try {
      if (this.#closed) {
        throw new ThemisError('THEMIS_CLOSED', 'The iterator is closed; create a new one.');
      }
      if (this.#hasMoved) {
        // A seek of the store's own iterator would wait for the disk here.
        this.#hasMoved = false;
        await this.#records?.close();
        this.#records = null;
      }
      const isFirst = !this.#hasRead;
      this.#hasRead = true;
      if (isFirst && form.keys === 'unused' && form.values === 'unused') this.#cacheable = Infinity;
      if (this.#records === null) {
        if (this.#rest === null && !isFirst) return [];
        const entries = this.#cached(form, count);
        // An empty range costs, too: a caller may poll it in a loop.
        if (entries.length > 0 || this.#rest === null) {
          return budget.spend(costOfEntries(entries), entries);
        }
        this.#records = this.#open(this.#rest);
      }
      return await this.#records.next(form, count);
    } catch (error) {
      failed(error);
      throw error;
    }
  }

  /** Continues at the first key at or after the target (at or before it, in reverse). */
  seek(target: Uint8Array): void {
    this.#rest = this.#range && intervalFrom(this.#range, target, this.#isReverse);
    this.#hasMoved = true;
  }

  close(): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.#closed = true;
    const snapshot = this.#snapshot;
    return this.#records?.close().then(() => snapshot.close()) ?? snapshot.close();
  }

  /** Reads successive pages of the cache; no entries means a gap or the end of the range. */
  #cached(form: EntryForm, count: number): FormedEntry[] {
    const { cache, version, hasExpired, budget } = this.#deps;
    const entries: FormedEntry[] = [];
    if (cache === null || budget.isOverdrawn) return entries;
    let bytes = 0;
    while (this.#rest !== null && this.#cacheable > 0) {
      const read = cache.read(this.#rest, this.#isReverse, version, count - entries.length, form);
      if (read === null) break;
      this.#rest = read.rest;
      this.#cacheable -= Math.max(1, read.entries.length);
      for (const entry of read.entries) if (!isExpired(entry, hasExpired)) entries.push(entry);
      bytes += read.bytes;
      const isLong = entries.length > 0 && bytes >= limits.stateFetchBytes;
      if (isLong || entries.length === count) break;
    }
    return entries;
  }

  #open(interval: KeyInterval): VersionedRecords {
    const { kernel, version, hasExpired, budget } = this.#deps;
    return new VersionedRecords({
      budget,
      snapshot: this.#snapshot,
      kernel,
      interval,
      isReverse: this.#isReverse,
      version,
      hasHistory: this.#hasHistory,
      hasExpired,
      verified: (page, wasPeeked) => this.#verified(page, wasPeeked),
    });
  }

  /** Successive pages are contiguous; an empty page means the end of the range. */
  #verified(page: RecordPage, wasPeeked: boolean): void {
    const { cache, newest } = this.#deps;
    if (cache === null || this.#cacheable <= 0 || this.#rest === null) return;
    if (cache.mark !== this.#mark || (wasPeeked && !cache.admitsPeeked())) {
      this.#cacheable = 0;
      return;
    }
    const records = page.records();
    this.#cacheable -= Math.max(1, records.length);
    const { from, to } = this.#rest;
    const last = records.at(-1)?.[0];
    if (last === undefined) {
      this.#rest = null;
      cache.add({ from, to }, [], newest, this.#mark);
    } else if (this.#isReverse) {
      const end = Uint8Array.from(last);
      this.#rest = intervalBetween(from, end);
      cache.add({ from: end, to }, records.toReversed(), newest, this.#mark);
    } else {
      const end = keyAfter(last);
      this.#rest = intervalBetween(end, to);
      cache.add({ from, to: end }, records, newest, this.#mark);
    }
  }
}
