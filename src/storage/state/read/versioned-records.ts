/**
 * Reads the store at a version by merging, in key order, the current records that are not newer
 * than that version with the history records that were valid at it. At most one record per key
 * qualifies.
 */

import { compareBytes, type KeyInterval } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { KeyValueEntry, KeyValueSnapshot } from '../kv/key-value-store.ts';
import type { SliceSource } from '../kv/loop-reader.ts';
import { readEntries } from '../kv/packed-entries.ts';
import { answer, queryKinds } from '../kv/query-memory.ts';
import { historyBound, historyRange, userKeyOfReserved } from '../records/state-key.ts';
import { corrupt, decodeHistory } from '../records/state-record.ts';
import { asBytes, asUnused, type EntryForm, type FormedEntry } from '../records/store-cursor.ts';
import type { HasExpired, VersionedEntry } from '../records/stored-value.ts';
import {
  RangeSlices,
  type SliceContext,
  type StoredInterval,
  storedInterval,
} from './range-slices.ts';
import { RecordPage } from './record-page.ts';
import { SnapshotRange } from './snapshot-range.ts';

/** History entries fetched at a time. */
const historyChunk = 256;

export interface VersionedRecordsDeps extends SliceContext {
  readonly snapshot: KeyValueSnapshot;
  readonly kernel: Kernel;
  readonly interval: KeyInterval;
  readonly isReverse: boolean;
  readonly version: number;
  /** Whether the snapshot may have history that the version needs. */
  readonly hasHistory: boolean;
  readonly hasExpired: HasExpired;
}

export class VersionedRecords {
  readonly #deps: VersionedRecordsDeps;
  readonly #current: SnapshotRange;
  readonly #history: SnapshotRange | null;
  /** Entries that were read from each side and not yet returned. */
  #currentAhead: VersionedEntry[] = [];
  #historyAhead: VersionedEntry[] = [];

  constructor(deps: VersionedRecordsDeps) {
    const { snapshot, interval, isReverse, version, hasHistory, budget } = deps;
    const { from, to } = interval;
    const open = (stored: StoredInterval) =>
      new SnapshotRange(snapshot, new RangeSlices(deps, stored, isReverse, version), budget);
    this.#deps = deps;
    this.#current = open(storedInterval(interval));
    this.#history = hasHistory
      ? open({ from: historyBound(from), to: to === null ? historyRange.lt : historyBound(to) })
      : null;
  }

  /** Up to `count` further entries, perhaps fewer; none only at the end. One call at a time. */
  next(form: EntryForm, count: number): Promise<FormedEntry[]> {
    return this.#history === null ? this.#nextCurrent(form, count) : this.#merge(count);
  }

  /** See StoreCursor. The order does not matter, so it counts one side after the other. */
  async skip(): Promise<number> {
    const { budget, hasExpired } = this.#deps;
    const current = this.#current;
    const ahead = this.#currentAhead.splice(0).length + this.#historyAhead.splice(0).length;
    if (ahead > 0) return ahead;
    while (!current.isDone) {
      while (budget.turn !== null) await budget.turn;
      const skipped =
        current.onLoop((slices, source) => slices.skip(source, hasExpired)) ??
        this.#decodeCurrent(await current.onceInThread(limits.skippedEntriesMax), asUnused).length;
      if (skipped > 0) return skipped;
    }
    return (await this.#nextHistory()).length;
  }

  async close(): Promise<void> {
    await this.#current.close();
    await this.#history?.close();
  }

  async #nextCurrent(form: EntryForm, count: number): Promise<FormedEntry[]> {
    const { budget, hasExpired } = this.#deps;
    const current = this.#current;
    while (!current.isDone) {
      const near = current.onLoop((slices, source) =>
        slices.entries(source, form, count, hasExpired),
      );
      const entries = near ?? this.#decodeCurrent(await current.inThread(count), form);
      if (near !== null && budget.turn !== null) await budget.pause();
      if (entries.length > 0) return entries;
    }
    return [];
  }

  async #nextHistory(): Promise<VersionedEntry[]> {
    const { budget } = this.#deps;
    const history = this.#history;
    while (history !== null && !history.isDone) {
      const near = history.onLoop(storedEntries);
      const entries = this.#decodeHistory(
        near ?? readEntries(await history.inThread(historyChunk)),
      );
      if (near !== null && budget.turn !== null) await budget.pause();
      if (entries.length > 0) return entries;
    }
    return [];
  }

  async #merge(count: number): Promise<VersionedEntry[]> {
    const entries: VersionedEntry[] = [];
    while (entries.length < count) {
      if (this.#currentAhead.length === 0) {
        this.#currentAhead = (await this.#nextCurrent(asBytes, count)) as VersionedEntry[];
      }
      if (this.#historyAhead.length === 0) this.#historyAhead = await this.#nextHistory();
      if (this.#currentAhead.length === 0 && this.#historyAhead.length === 0) break;
      this.#mergeAhead(entries, count);
    }
    return entries;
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
      if (a !== undefined && (b === undefined ? this.#history?.isDone : this.#isBefore(a, b))) {
        entries.push(a);
        c++;
      } else if (b !== undefined && (a !== undefined || this.#current.isDone)) {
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
    const { kernel, version, hasExpired } = this.#deps;
    return new RecordPage(kernel, packed).entries(version, hasExpired, form);
  }

  #decodeHistory(records: readonly KeyValueEntry[]): VersionedEntry[] {
    const entries: VersionedEntry[] = [];
    for (const [stored, record] of records) {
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

function storedEntries(slices: RangeSlices, source: SliceSource): KeyValueEntry[] | null {
  if (!slices.read(source, queryKinds.stored, historyChunk)) return null;
  return Array.from({ length: answer.count }, (_, at) => [answer.key(at), answer.value(at)]);
}
