/**
 * Reads the store at a version by merging, in key order, the current records that are not newer
 * than that version with the history records that were valid at it. At most one record per key
 * qualifies.
 */

import { compareBytes, type KeyInterval } from '../../../runtime/base/index.js';
import type { Kernel } from '../../../runtime/kernel/index.js';
import type { KeyValueIterator, KeyValueSnapshot } from '../kv/key-value-store.js';
import { nextPacked, readEntries } from '../kv/packed-entries.js';
import {
  historyBound,
  historyRange,
  toStoredKey,
  userKeyOfReserved,
  userKeysEnd,
} from '../records/state-key.js';
import { corrupt, decodeHistory } from '../records/state-record.js';
import { asBytes, type EntryForm, type FormedEntry } from '../records/store-cursor.js';
import type { HasExpired, VersionedEntry } from '../records/stored-value.js';
import { costOfPacked, type LoopBudget } from './loop-budget.js';
import { RecordPage } from './record-page.js';

/** History entries fetched at a time. */
const historyChunk = 256;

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
  /** Receives the current records of each read; an empty page at the end. */
  readonly verified: (page: RecordPage, wasPeeked: boolean) => void;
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
  async next(form: EntryForm, count: number): Promise<FormedEntry[]> {
    if (this.#history !== null) return this.#merge(this.#history, count);
    for (;;) {
      const read = this.#read(this.#current, count, (packed) => this.#decodeCurrent(packed, form));
      const entries = read instanceof Promise ? await read : read;
      if (this.#currentDone || entries.length > 0) return entries;
    }
  }

  close(): Promise<void> {
    const history = this.#history;
    const closed = this.#current.close();
    return history === null ? closed : closed.then(() => history.close());
  }

  /** Decodes peeked bytes before it returns, since the next peek overwrites them. */
  #read<Entry>(
    iterator: KeyValueIterator,
    count: number,
    decode: (packed: Buffer) => Entry[],
  ): Entry[] | Promise<Entry[]> {
    const { budget } = this.#deps;
    const packed = budget.isOverdrawn ? null : (iterator.peek?.(count) ?? null);
    // A read that went to a thread only because of the loop budget still counts as peeked.
    this.#wasPeeked = packed !== null || (budget.isOverdrawn && iterator.peek !== undefined);
    if (packed === null) return nextPacked(iterator, count).then(decode);
    const entries = decode(packed);
    return budget.spend(costOfPacked(entries.length, packed.length), entries);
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
      this.#currentAhead = await this.#read(this.#current, count, (packed) => {
        return this.#decodeCurrent(packed, asBytes) as VersionedEntry[];
      });
    }
    while (this.#historyAhead.length === 0 && !this.#historyDone) {
      this.#historyAhead = await this.#read(history, historyChunk, (packed) => {
        return this.#decodeHistory(packed);
      });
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

  #decodeCurrent(packed: Buffer, form: EntryForm): FormedEntry[] {
    const { kernel, version, hasExpired, verified } = this.#deps;
    const page = new RecordPage(kernel, packed);
    this.#currentDone = packed.length === 0;
    verified(page, this.#wasPeeked);
    return page.entries(version, hasExpired, form);
  }

  #decodeHistory(packed: Buffer): VersionedEntry[] {
    this.#historyDone = packed.length === 0;
    const entries: VersionedEntry[] = [];
    for (const [stored, record] of readEntries(packed)) {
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
