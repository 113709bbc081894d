/**
 * Reads records of the store at a version: the current ones of that version or older, and, where a
 * newer one replaced them, the history records that were valid then. Both come in the order of
 * their keys and are merged; of a key at most one counts.
 */

import { compareBytes } from '../../runtime/base/index.js';
import type { Kernel } from '../../runtime/kernel/index.js';
import type { KeyInterval } from './key-interval.js';
import type { KeyValueEntry, KeyValueIterator, KeyValueSnapshot } from './key-value-store.js';
import { costOfEntries, type LoopBudget } from './loop-budget.js';
import {
  historyBound,
  historyRange,
  toStoredKey,
  toUserKey,
  userKeyOfReserved,
  userKeysEnd,
} from './state-key.js';
import {
  checkCurrent,
  corrupt,
  currentExpiry,
  currentValue,
  decodeHistory,
  recordVersion,
} from './state-record.js';
import type { VersionedEntry } from './stored-value.js';

/** History entries fetched at a time. */
const historyChunk = 256;

/** Whether a value with this expiry is read as none; it is 0 for one that does not expire. */
export type HasExpired = (expiresMs: number, key: Uint8Array) => boolean;

export interface VersionedRecordsDeps {
  readonly snapshot: KeyValueSnapshot;
  readonly kernel: Kernel;
  readonly budget: LoopBudget;
  readonly interval: KeyInterval;
  readonly isReverse: boolean;
  readonly version: number;
  /** Whether the snapshot may have history that the version needs. */
  readonly hasHistory: boolean;
  readonly hasExpired: HasExpired;
  /** Gets the current records of each read by user key, verified; none at the end. */
  readonly verified: (records: readonly KeyValueEntry[], wasPeeked: boolean) => void;
}

export class VersionedRecords {
  readonly #deps: VersionedRecordsDeps;
  readonly #current: KeyValueIterator;
  readonly #history: KeyValueIterator | null;
  /** Entries that were read from each side and not yet returned, and whether more may come. */
  #currentAhead: VersionedEntry[] = [];
  #currentDone = false;
  #historyAhead: VersionedEntry[] = [];
  #historyDone = false;
  #wasPeeked = false;

  constructor(deps: VersionedRecordsDeps) {
    const { snapshot, interval, isReverse: reverse, hasHistory } = deps;
    const { from, to } = interval;
    this.#deps = deps;
    this.#current = snapshot.iterate({
      gte: toStoredKey(from),
      // User keys end where reserved ones begin.
      lt: to === null ? userKeysEnd : toStoredKey(to),
      reverse,
    });
    this.#history = !hasHistory
      ? null
      : snapshot.iterate({
          gte: historyBound(from),
          lt: to === null ? historyRange.lt : historyBound(to),
          reverse,
        });
  }

  /** Up to `count` further entries, perhaps fewer; none only at the end. One call at a time. */
  async nextv(count: number): Promise<VersionedEntry[]> {
    if (this.#history !== null) return this.#merge(this.#history, count);
    for (;;) {
      const read = await this.#read(this.#current, count);
      const isEnd = read.length === 0;
      const entries = this.#decodeCurrent(read);
      if (isEnd || entries.length > 0) return entries;
    }
  }

  async close(): Promise<void> {
    await this.#current.close();
    await this.#history?.close();
  }

  #read(iterator: KeyValueIterator, count: number): KeyValueEntry[] | Promise<KeyValueEntry[]> {
    const { budget } = this.#deps;
    const entries = budget.turn === null ? (iterator.peek?.(count) ?? null) : null;
    // A read that only waits for the event loop's turn could have been peeked.
    this.#wasPeeked = entries !== null || (budget.turn !== null && iterator.peek !== undefined);
    if (entries === null) return iterator.nextv(count);
    budget.spend(costOfEntries(entries));
    return entries;
  }

  async #merge(history: KeyValueIterator, count: number): Promise<VersionedEntry[]> {
    const entries: VersionedEntry[] = [];
    while (entries.length < count) {
      await this.#fill(history, count);
      if (this.#currentAhead.length === 0 && this.#historyAhead.length === 0) break;
      this.#mergeAhead(entries, count);
    }
    return entries;
  }

  /** Reads until each side has something ahead or is at its end. */
  async #fill(history: KeyValueIterator, count: number): Promise<void> {
    while (this.#currentAhead.length === 0 && !this.#currentDone) {
      const read = await this.#read(this.#current, count);
      this.#currentDone = read.length === 0;
      this.#currentAhead = this.#decodeCurrent(read);
    }
    while (this.#historyAhead.length === 0 && !this.#historyDone) {
      const read = await this.#read(history, historyChunk);
      this.#historyDone = read.length === 0;
      this.#historyAhead = this.#decodeHistory(read);
    }
  }

  /** Emits the lower of the two heads until one side must be read again. */
  #mergeAhead(entries: VersionedEntry[], count: number): void {
    const current = this.#currentAhead;
    const old = this.#historyAhead;
    let c = 0;
    let h = 0;
    while (entries.length < count) {
      const a = current[c];
      const b = old[h];
      if (a !== undefined && (b === undefined ? this.#historyDone : this.#isBefore(a, b))) {
        entries.push(a);
        c++;
      } else if (b !== undefined && (a !== undefined || this.#currentDone)) {
        entries.push(b);
        h++;
      } else break;
    }
    this.#currentAhead = current.slice(c);
    this.#historyAhead = old.slice(h);
  }

  #isBefore([a]: VersionedEntry, [b]: VersionedEntry): boolean {
    return this.#deps.isReverse ? compareBytes(b, a) < 0 : compareBytes(a, b) < 0;
  }

  /** In place: the store's entries become the cursor's, without an array for each. */
  #decodeCurrent(read: KeyValueEntry[]): VersionedEntry[] {
    const { kernel, version, hasExpired, verified } = this.#deps;
    for (const entry of read) {
      entry[0] = toUserKey(entry[0]);
      checkCurrent(kernel, entry[0], entry[1]);
    }
    verified(read, this.#wasPeeked);
    const decoded: VersionedEntry[] = read;
    let kept = 0;
    for (let i = 0; i < read.length; i++) {
      const entry = read[i] as KeyValueEntry;
      const record = entry[1];
      if (recordVersion(record) > version) continue;
      const expiresMs = currentExpiry(record);
      if (hasExpired(expiresMs, entry[0])) continue;
      const keep: VersionedEntry = entry;
      if (expiresMs !== 0) keep[2] = expiresMs;
      keep[1] = currentValue(record);
      decoded[kept++] = keep;
    }
    decoded.length = kept;
    return decoded;
  }

  #decodeHistory(read: readonly KeyValueEntry[]): VersionedEntry[] {
    const entries: VersionedEntry[] = [];
    for (const [stored, record] of read) {
      const key = userKeyOfReserved(stored);
      if (key === null) throw corrupt('the key of a history record', stored);
      const found = decodeHistory(this.#deps.kernel, key, record);
      const isValid = found.version <= this.#deps.version && this.#deps.version < found.until;
      if (!isValid || this.#deps.hasExpired(found.expiresMs, key)) continue;
      const { value, expiresMs } = found;
      entries.push(expiresMs === 0 ? [key, value] : [key, value, expiresMs]);
    }
    return entries;
  }
}
