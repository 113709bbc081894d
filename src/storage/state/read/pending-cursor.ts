/**
 * A cursor at a committed version that the state has not applied yet. It never waits for the state.
 *
 * Invariant: a key's value at the version is that of its newest pending operation up to the
 * version. Without such an operation, it is the value that the state has for the version. This
 * holds however far the state thread has come, as long as
 *
 * - the pending index has every write up to the version that the state lacks. The creator checks
 *   that; a committed write then leaves the index only after the state has applied it;
 * - the pending writes and the state's snapshot are taken in one tick, so no write falls between;
 * - the version is pinned, so the state keeps the values that later writes replace.
 *
 * Every kind of write reaches the index as operations on single keys:
 *
 *   put, delete       replaces or hides the stored entry
 *   clear of a range  is logged as deletes of the keys that it has found
 *   expiry            a delete if it takes effect. Reads hide an expired value in any case
 *   transaction       its writes are operations of the command that commits them. While they are
 *                     only prepared, the caller waits for their locks before it picks a version
 *   index entry       a put. The record that it points to is read by key, at the same version
 *
 * The ring's memory is reused, so the cursor copies its pending writes. It reads the range in
 * *windows*, each with a bounded number of them. Once the state has applied the version, an
 * ordinary cursor takes over, and the pin is released.
 */

import {
  assert,
  compareKeys,
  harmless,
  intervalBetween,
  intervalFrom,
  intervalOf,
  type KeyInterval,
  type KeyRange,
  keyAfter,
} from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { PendingSearch, PendingWindow } from '../apply/pending-order.ts';
import {
  leavesNoValue,
  operationExpiry,
  operationKey,
  operationKind,
  operationKinds,
  operationValue,
} from '../records/command.ts';
import {
  asBytes,
  type EntryForm,
  type FormedEntry,
  type StoreCursor,
  type StoreEntry,
} from '../records/store-cursor.ts';
import { BlobReference, type HasExpired } from '../records/stored-value.ts';
import { cursorClosed, type VersionedCursor } from './versioned-cursor.ts';

export interface PendingCursorDeps {
  readonly range: KeyRange;
  readonly version: number;
  readonly hasExpired: HasExpired;
  /** The memory that the pending operations lie in. */
  readonly memory: Uint8Array;
  readonly search: (search: PendingSearch) => PendingWindow;
  /** Opens the state at the version, with a snapshot of this tick. */
  readonly open: (range: KeyRange) => VersionedCursor;
  /** Called once by a long read, which is faster after the state has applied the version. */
  readonly hurry: () => void;
  /** Releases the pin; called once. */
  readonly release: () => void;
}

export class PendingCursor implements StoreCursor {
  readonly version: number;
  readonly #deps: PendingCursorDeps;
  readonly #isReverse: boolean;
  readonly #interval: KeyInterval | null;
  /** The keys that are still to be read; null at the end. */
  #rest: KeyInterval | null;
  #window: MergedWindow | null = null;
  #windowWrites = 0;
  /** Set by a seek, which may come during a read; the next read drops the window. */
  #hasMoved = false;
  #mergedEntries = 0;
  /** Set by `stateApplied`; it takes over at the next read. */
  #applied: VersionedCursor | null = null;
  #hasHandedOver = false;
  #windowsClosed: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(deps: PendingCursorDeps) {
    const { range } = deps;
    this.version = deps.version;
    this.#deps = deps;
    this.#isReverse = range.reverse === true;
    this.#interval = intervalOf(range);
    this.#rest = this.#interval;
  }

  /** Called once, when the state has applied the version, unless the cursor is closed. */
  stateApplied(): void {
    assert(this.#applied === null && !this.#isClosed, 'a cursor releases its pin once');
    this.#applied = this.#open(this.#interval);
    this.#deps.release();
  }

  nextv(count: number): Promise<StoreEntry[]> {
    return this.nextIn(asBytes, count) as Promise<StoreEntry[]>;
  }

  async nextIn(form: EntryForm, count: number): Promise<FormedEntry[]> {
    for (;;) {
      const source = this.#source(count);
      if (!(source instanceof MergedWindow)) return source.nextIn(form, count);
      const entries = await this.#readWindow(source, count);
      if (entries.length > 0 || this.#rest === null) return entries;
    }
  }

  async skip(): Promise<number> {
    for (;;) {
      const source = this.#source(limits.pendingWindowWritesMax);
      if (!(source instanceof MergedWindow)) return source.skip();
      if (source.isUnwritten) return source.skip();
      const { length } = await this.#readWindow(source, limits.skippedEntriesMax);
      if (length > 0 || this.#rest === null) return length;
    }
  }

  seek(target: Uint8Array): void {
    this.#rest = this.#interval && intervalFrom(this.#interval, target, this.#isReverse);
    this.#hasMoved = true;
    this.#hasHandedOver = false;
    this.#windowWrites = 0;
  }

  async close(): Promise<void> {
    if (this.#applied === null && !this.#isClosed) this.#deps.release();
    this.#isClosed = true;
    this.#dropWindow();
    await Promise.all([this.#windowsClosed, this.#applied?.close()]);
  }

  #source(count: number): MergedWindow | VersionedCursor {
    if (this.#isClosed) throw cursorClosed();
    if (this.#hasMoved) this.#dropWindow();
    this.#hasMoved = false;
    // A count in any order has no position at which another cursor could continue.
    if (this.#applied === null || this.#window?.isCounting === true) {
      this.#window ??= this.#openWindow(count);
      return this.#window;
    }
    if (!this.#hasHandedOver) {
      this.#dropWindow();
      this.#applied.moveTo(this.#rest);
      this.#hasHandedOver = true;
    }
    return this.#applied;
  }

  /** Windows grow, because each costs a search of all pending writes. */
  #openWindow(entries: number): MergedWindow {
    assert(this.#applied === null, 'a window is opened only while its version is pinned');
    const { version, memory, hasExpired, search } = this.#deps;
    const [rest, isReverse] = [this.#rest, this.#isReverse];
    const count = Math.min(
      Math.max(entries, 4 * this.#windowWrites, limits.pendingWindowWritesMin),
      limits.pendingWindowWritesMax,
    );
    this.#windowWrites = count;
    const found = rest && search({ interval: rest, isReverse, version, count });
    const interval = found?.interval ?? null;
    const writes = found?.offsets.map((offset) => writeAt(memory, offset)) ?? [];
    return new MergedWindow(interval, this.#open(interval), writes, isReverse, hasExpired);
  }

  async #readWindow(window: MergedWindow, count: number): Promise<StoreEntry[]> {
    const entries = await window.nextv(count);
    const wasShort = this.#mergedEntries <= limits.tickEntriesMax;
    this.#mergedEntries += entries.length;
    if (wasShort && this.#mergedEntries > limits.tickEntriesMax) this.#deps.hurry();
    if (this.#hasMoved) return entries;
    const last = entries.at(-1)?.[0];
    if (last === undefined) this.#dropWindow();
    // The caller owns the key, and may change it.
    this.#pass(last ? { from: Uint8Array.from(last), to: keyAfter(last) } : window.interval);
    return entries;
  }

  /** Continues beyond these keys. */
  #pass(keys: KeyInterval | null): void {
    const rest = this.#rest;
    if (rest === null || keys === null) return;
    if (this.#isReverse) this.#rest = intervalBetween(rest.from, keys.from);
    else this.#rest = keys.to && intervalBetween(keys.to, rest.to);
  }

  #open(interval: KeyInterval | null): VersionedCursor {
    const { from, to } = interval ?? noKeys;
    return this.#deps.open({ gte: from, ...(to && { lt: to }), reverse: this.#isReverse });
  }

  #dropWindow(): void {
    if (this.#window === null) return;
    this.#windowsClosed = Promise.all([this.#windowsClosed, this.#window.close()]);
    this.#windowsClosed.catch(harmless('`close` awaits it'));
    this.#window = null;
  }
}

const noKeys: KeyInterval = { from: new Uint8Array(0), to: new Uint8Array(0) };

/** The newest pending operation on a key; a delete has no entry. */
interface PendingWrite {
  readonly key: Buffer;
  readonly entry: StoreEntry | null;
}

/** Merges the stored entries of an interval with all its pending writes. */
class MergedWindow {
  /** Null if it has no keys. */
  readonly interval: KeyInterval | null;
  /** True after `skip`. */
  isCounting = false;
  readonly #stored: VersionedCursor;
  /** In the order of the cursor. */
  readonly #writes: readonly PendingWrite[];
  readonly #direction: 1 | -1;
  readonly #hasExpired: HasExpired;
  #nextWrite = 0;
  /** Entries that were read from the state; null after its last one. */
  #page: readonly StoreEntry[] | null = [];
  #nextEntry = 0;

  constructor(
    interval: KeyInterval | null,
    stored: VersionedCursor,
    writes: readonly PendingWrite[],
    isReverse: boolean,
    hasExpired: HasExpired,
  ) {
    this.interval = interval;
    this.#stored = stored;
    this.#writes = writes;
    this.#direction = isReverse ? -1 : 1;
    this.#hasExpired = hasExpired;
  }

  /** Whether the rest of the range has no pending write; only a write ends a window early. */
  get isUnwritten(): boolean {
    return this.#writes.length === 0;
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    if (this.isUnwritten) return this.#stored.nextv(count);
    const entries: StoreEntry[] = [];
    while (entries.length < count) {
      if (this.#page?.length === this.#nextEntry) {
        if (entries.length > 0) break;
        const page = await this.#stored.nextv(count);
        this.#page = page.length === 0 ? null : page;
        this.#nextEntry = 0;
      }
      const entry = this.#take();
      if (entry === undefined) break;
      if (entry !== null) entries.push(entry);
    }
    return entries;
  }

  /** Only for a window that `isUnwritten`. */
  skip(): Promise<number> {
    this.isCounting = true;
    return this.#stored.skip();
  }

  close(): Promise<void> {
    return this.#stored.close();
  }

  /** The entry of the next key: null if that has no value, undefined at the end. */
  #take(): StoreEntry | null | undefined {
    const stored = this.#page?.[this.#nextEntry];
    const write = this.#writes[this.#nextWrite];
    if (stored === undefined && write === undefined) return undefined;
    const order =
      stored === undefined || write === undefined
        ? Number(stored === undefined) - Number(write === undefined)
        : this.#direction * compareKeys(stored[0], write.key);
    if (order <= 0) this.#nextEntry++;
    if (order < 0 || write === undefined) return stored;
    this.#nextWrite++;
    return this.#hasExpired(write.entry?.[2] ?? 0, write.key) ? null : write.entry;
  }
}

function writeAt(memory: Uint8Array, offset: number): PendingWrite {
  const key = Buffer.from(operationKey(memory, offset));
  const kind = operationKind(memory, offset);
  if (leavesNoValue(kind)) return { key, entry: null };
  const bytes = Buffer.from(operationValue(memory, offset));
  const value = kind === operationKinds.blob ? new BlobReference(bytes) : bytes;
  const expiresMs = operationExpiry(memory, offset);
  return { key, entry: expiresMs === 0 ? [key, value] : [key, value, expiresMs] };
}
