/** Iterates over the state at a version, in a snapshot that it takes at its creation. */

import {
  intervalFrom,
  intervalOf,
  type KeyInterval,
  type KeyRange,
  ThemisError,
} from '../../../runtime/base/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import type { KeyValueSnapshot, KeyValueStore } from '../kv/key-value-store.ts';
import type { LiveSnapshots } from '../records/live-snapshots.ts';
import { asBytes, type EntryForm, type FormedEntry } from '../records/store-cursor.ts';
import type { HasExpired, VersionedEntry } from '../records/stored-value.ts';
import { costs } from './loop-budget.ts';
import type { SliceContext } from './range-slices.ts';
import { VersionedRecords } from './versioned-records.ts';

export interface VersionedCursorDeps extends SliceContext {
  readonly store: KeyValueStore;
  readonly kernel: Kernel;
  readonly live: LiveSnapshots;
  readonly range: KeyRange;
  readonly version: number;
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
  /** The range from the last seek on. */
  #rest: KeyInterval | null;
  /** Opened by the first read after a seek. */
  #records: VersionedRecords | null = null;
  #hasMoved = false;
  #closed = false;

  constructor(deps: VersionedCursorDeps) {
    const { store, live, range } = deps;
    this.#deps = deps;
    this.#isReverse = range.reverse === true;
    this.#range = intervalOf(range);
    this.#rest = this.#range;
    this.#snapshot = store.snapshot();
    // Read after taking the snapshot: the count is raised before history records are written.
    this.#hasHistory = live.historyRecords !== 0;
  }

  /** Up to `count` further entries, perhaps fewer; none only at the end. One call at a time. */
  nextv(count: number): Promise<VersionedEntry[]> {
    return this.nextIn(asBytes, count) as Promise<VersionedEntry[]>;
  }

  nextIn(form: EntryForm, count: number): Promise<FormedEntry[]> {
    return this.#read((records) => records.next(form, count), []);
  }

  skip(): Promise<number> {
    return this.#read((records) => records.skip(), 0);
  }

  /** Continues at the first key at or after the target (at or before it, in reverse). */
  seek(target: Uint8Array): void {
    this.moveTo(this.#range && intervalFrom(this.#range, target, this.#isReverse));
  }

  /** Continues with these keys of its range; null for none. */
  moveTo(rest: KeyInterval | null): void {
    this.#rest = rest;
    this.#hasMoved = true;
  }

  close(): Promise<void> {
    if (this.#closed) return Promise.resolve();
    this.#closed = true;
    const snapshot = this.#snapshot;
    return this.#records?.close().then(() => snapshot.close()) ?? snapshot.close();
  }

  async #read<T>(read: (records: VersionedRecords) => Promise<T>, ofEmptyRange: T): Promise<T> {
    const { budget, failed } = this.#deps;
    try {
      if (this.#closed) throw cursorClosed();
      if (this.#hasMoved && this.#records !== null) {
        // A seek of the store's own iterator would wait for the disk here.
        await this.#records.close();
        this.#records = null;
      }
      this.#hasMoved = false;
      // An empty range costs, too: a caller may poll it in a loop.
      if (this.#rest === null) return budget.spend(costs.slice, ofEmptyRange);
      this.#records ??= this.#open(this.#rest);
      return await read(this.#records);
    } catch (error) {
      failed(error);
      throw error;
    }
  }

  #open(interval: KeyInterval): VersionedRecords {
    const { kernel, version, hasExpired, budget, cache } = this.#deps;
    return new VersionedRecords({
      budget,
      cache,
      snapshot: this.#snapshot,
      kernel,
      interval,
      isReverse: this.#isReverse,
      version,
      hasHistory: this.#hasHistory,
      hasExpired,
    });
  }
}

export function cursorClosed(): ThemisError {
  return new ThemisError('THEMIS_CLOSED', 'The iterator is closed; create a new one.');
}
