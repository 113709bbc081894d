/**
 * Reads a cursor of the store for an iterator. Entries are read into a cache, from memory within
 * the call where the cursor allows that, and are decoded when they are taken from it.
 */

import { harmless, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import { kinds } from '../../runtime/slo/index.ts';
import { valueOfKey } from '../../storage/blob/index.ts';
import {
  BlobReference,
  bytesOfEntry,
  type EntryForm,
  type ImmediateReads,
} from '../../storage/state/index.ts';
import { PinnedCursor } from '../../store/scans/index.ts';
import { decodeError, type EncodedPart } from './codec.ts';
import type { EntryTally } from './level-options.ts';
import { type AnyLevel, closeAfter, rootOf } from './levels.ts';
import type { Scan } from './scan.ts';
import { onAbort } from './signals.ts';
import type { StoreCalls } from './store-calls.ts';

type CachedEntry = [key: EncodedPart, value: EncodedPart | BlobReference | undefined, number?];

/** Entries that are fetched ahead. */
const prefetch = 1000;
/** A page may have fewer entries than asked for; the addon and the wire take 32 bits. */
const pageEntriesMax = 2 ** 30;
/** `fillWithAll` reads this many slices even if it must pause: a hundred values of 1 KiB need two. */
const unpausedSlices = 2;

export const noPause = Promise.resolve();

/**
 * Its caller makes one call at a time.
 *
 * Invariants: entries are returned in the cursor's order, each once; the cursor closes after its
 * last read; the cache has no more entries than the limit allows; a cached key has the sublevel's
 * prefix only beside a large value that is still to be read.
 */
export class CursorReader {
  readonly #level: AnyLevel;
  readonly #scan: Scan;
  readonly #calls: StoreCalls;
  readonly #cursor: PinnedCursor;
  readonly #form: EntryForm;
  /** An entry of two strings is its own item. */
  readonly #isText: boolean;
  /** The rest of the limit. An entry that fails to decode counts, as in Level's sublevels. */
  #wanted: number;
  #cache: CachedEntry[] = [];
  #at = 0;
  /** The cursor has no entries beyond those of the cache. */
  #isDone = false;
  /** Nothing was read since the start or the last seek. */
  #isFirst = true;
  #hasFetched = false;
  /** A read that is still running after an abort; the cursor closes after it. */
  #abandoned: Promise<unknown> | null = null;

  constructor(level: AnyLevel, scan: Scan, calls: StoreCalls) {
    const { keys, values } = scan.codec;
    const kind = scan.transaction === undefined ? 'iterator' : 'transaction';
    const holder = { kind, sinceMs: scan.snapshot?.sinceMs } as const;
    this.#level = level;
    this.#scan = scan;
    this.#calls = calls;
    this.#cursor = new PinnedCursor(calls.cursor(scan), calls.store.pins, holder);
    this.#wanted = scan.limit;
    this.#isText = scan.hasKeys && scan.hasValues && keys.isUtf8 && values.isUtf8;
    // The error for a value that fails to decode names its key.
    const mayFail = scan.hasValues && values.builtIn?.storesText !== true;
    this.#form = {
      keys: scan.hasKeys ? keys.form : mayFail ? 'latin1' : 'unused',
      values: scan.hasValues ? values.form : 'unused',
    };
  }

  /** True if `take` may follow; otherwise only `next` can answer. */
  fillForNext(): boolean {
    return this.#fillNow(1, this.#nextSize(), 0);
  }

  /** Null unless `takeAll` may follow. The caller answers after the promise. */
  fillWithAll(): Promise<void> | null {
    // With a limit of 0 the cursor stays unread, so its close must be awaited.
    const reads = this.#wanted > 0 ? this.#immediate() : undefined;
    if (reads === undefined || !this.#fillNow(this.#wanted, prefetch, unpausedSlices)) return null;
    return reads.pause() ?? noPause;
  }

  /** The next item of the cache; undefined at the end. Throws LEVEL_DECODE_ERROR. */
  take(): unknown {
    if (this.#cached() === 0) return undefined;
    this.#wanted--;
    return this.#itemOf(this.#cache[this.#at++] as CachedEntry);
  }

  /** Up to `count` items of the cache. Throws LEVEL_DECODE_ERROR. */
  takeAll(count = this.#cached()): unknown[] {
    const isAll = this.#at === 0 && count >= this.#cache.length;
    const items: unknown[] = isAll ? this.#cache : this.#cache.slice(this.#at, this.#at + count);
    if (isAll) this.#cache = [];
    else this.#at += items.length;
    this.#wanted -= items.length;
    for (let at = 0; at < items.length; at++) items[at] = this.#itemOf(items[at] as CachedEntry);
    return items;
  }

  async next(): Promise<unknown> {
    const size = this.#nextSize();
    if (!this.#fillNow(1, size, 0)) await this.#fill(1, size);
    return this.take();
  }

  /** Up to `size` items; none only at the end. */
  async page(size: number): Promise<unknown[]> {
    const { tally } = this.#scan;
    if (tally !== undefined && this.#wanted === Number.POSITIVE_INFINITY) return this.#skip(tally);
    const count = Math.min(size, pageEntriesMax);
    if (!this.#fillNow(count, count, 0)) await this.#fill(count, count);
    return this.takeAll(count);
  }

  async all(): Promise<unknown[]> {
    const all: unknown[] = [];
    do all.push(...(await this.page(prefetch)));
    while (this.#cached() > 0 || this.#lacks(1));
    return all;
  }

  seek(target: Uint8Array): void {
    this.#cache = [];
    this.#at = 0;
    this.#isDone = false;
    this.#isFirst = true;
    this.#cursor.seek(target);
  }

  /** Null if there is nothing to wait for. An unread cursor waits a turn: see `nextTurn`. */
  close(): Promise<void> | null {
    const cursor = this.#cursor;
    this.#cache = [];
    if (this.#abandoned !== null) {
      const closing = this.#abandoned.then(() => cursor.close());
      closeAfter(
        rootOf(this.#level) as AnyLevel,
        closing.catch(harmless('the caller has the abort')),
      );
      return null;
    }
    const isImmediate = cursor.immediate !== undefined;
    const closing = cursor.close();
    if (isImmediate && this.#hasFetched) return null;
    return this.#hasFetched ? closing : closing.then(() => this.#calls.store.pins.nextTurn());
  }

  #cached(): number {
    return this.#cache.length - this.#at;
  }

  /** Immediate reads have no expiry times, and a signal that fires after the call must stop it. */
  #immediate(): ImmediateReads | undefined {
    const { hasExpiries, signal } = this.#scan;
    return hasExpiries || signal !== undefined ? undefined : this.#cursor.immediate;
  }

  /** The entries that `next` reads ahead. Without a limit often only one entry is wanted. */
  #nextSize(): number {
    return this.#isFirst && this.#wanted === Number.POSITIVE_INFINITY ? 1 : prefetch;
  }

  /** Whether the cursor must be read for `count` entries. An expired one returns none of its cache. */
  #lacks(count: number): boolean {
    const cached = this.#cached();
    if (cached > 0 && this.#cursor.hasExpired) return true;
    return !this.#isDone && cached < Math.min(count, this.#wanted);
  }

  /** The entries that one read for `count` of them asks for: at most `size`. */
  #readSize(count: number, size: number): number {
    return Math.min(size, Math.min(Math.max(count, size), this.#wanted) - this.#cached());
  }

  /** Reads from memory. True if the cache has `count` entries or the last, and their values. */
  #fillNow(count: number, size: number, unpaused: number): boolean {
    if (this.#lacks(count)) {
      const reads = this.#immediate();
      if (reads === undefined || (unpaused === 0 && reads.mustPause)) return false;
      this.#hasFetched = true;
      const { calls } = this.#calls;
      const prefixBytes = this.#scan.codec.prefix.length;
      const beganMs = calls.begin(kinds.scan);
      for (let slices = 1; ; slices++) {
        const most = Math.min(this.#readSize(count, size), prefetch);
        const entries = reads.readNow(this.#form, most, prefixBytes);
        if (entries === null) break;
        this.#append(entries, reads.isDone);
        if (!this.#lacks(count) || (slices >= unpaused && reads.mustPause)) break;
      }
      calls.ended(kinds.scan, beganMs);
      if (this.#lacks(count)) return false;
    }
    return this.#firstLarge(this.#at, count) === null;
  }

  /** Like `#fillNow`, but waits. It may end with fewer entries, as a cursor may return fewer. */
  async #fill(count: number, size: number): Promise<void> {
    while (this.#lacks(count)) {
      const most = this.#readSize(count, size);
      const entries = await this.#fetch((cursor) => cursor.nextIn(this.#form, most));
      const bytes =
        entries.length < most ? entries.reduce((sum, one) => sum + bytesOfEntry(one), 0) : 0;
      for (const entry of entries) {
        if (!isLarge(entry)) entry[0] = this.#unprefixed(entry[0]);
        if (entry.length > 2 && !this.#scan.hasExpiries) entry.length = 2;
      }
      this.#append(entries, entries.length === 0);
      // A page that has hit its limit of bytes is continued, since the caller asked for a count.
      if (bytes < limits.mergedPageBytes) break;
    }
    // One after the other; the caller's count bounds the memory.
    let at = this.#firstLarge(this.#at, count);
    for (; at !== null; at = this.#firstLarge(at, count)) await this.#readLarge(at);
  }

  /** The next read passes over a value that is lost, and repeats one that failed otherwise. */
  async #readLarge(at: number): Promise<void> {
    const entry = this.#cache[at] as [Uint8Array, BlobReference];
    const read = () => valueOfKey(entry[0], this.#calls.store.whole(entry[1]));
    try {
      this.#setLarge(entry, await this.#untilAborted(this.#cursor.use(read)));
    } catch (error) {
      if (isThemisError(error, 'THEMIS_BLOB_LOST')) this.#cache.splice(at, 1);
      throw error;
    }
  }

  /** The position, from `from` on, of an unread large value among the next `count` entries. */
  #firstLarge(from: number, count: number): number | null {
    const end = Math.min(this.#at + count, this.#cache.length);
    for (let at = from; at < end; at++) if (isLarge(this.#cache[at] as CachedEntry)) return at;
    return null;
  }

  #setLarge(entry: CachedEntry, value: Buffer | undefined): void {
    entry[0] = this.#unprefixed(entry[0]);
    entry[1] = value;
  }

  #append(entries: CachedEntry[], isLast: boolean): void {
    if (!this.#scan.hasLargeValues) {
      for (const entry of entries) if (isLarge(entry)) this.#setLarge(entry, undefined);
    }
    if (this.#cached() > 0) for (const entry of entries) this.#cache.push(entry);
    else {
      this.#cache = entries;
      this.#at = 0;
    }
    this.#isDone = isLast;
    this.#isFirst = false;
  }

  #unprefixed(key: EncodedPart): EncodedPart {
    const bytes = this.#scan.codec.prefix.length;
    if (bytes === 0) return key;
    return typeof key === 'string' ? key.slice(bytes) : key.subarray(bytes);
  }

  #itemOf(entry: CachedEntry): unknown {
    const isItem = this.#isText && typeof entry[0] === 'string' && typeof entry[1] === 'string';
    return isItem ? entry : this.#decoded(entry);
  }

  /** Reuses the entry. */
  #decoded(entry: CachedEntry): unknown {
    const { name, codec, hasKeys, hasValues } = this.#scan;
    const encoded = entry[1] as EncodedPart | undefined;
    let part: 'key' | 'value' = 'key';
    try {
      const key = hasKeys ? codec.keys.decode(entry[0]) : undefined;
      if (name === 'keys') return key;
      part = 'value';
      const value = hasValues && encoded !== undefined ? codec.values.decode(encoded) : undefined;
      if (name === 'values') return value;
      entry[0] = key as EncodedPart;
      entry[1] = value as EncodedPart;
      return entry;
    } catch (error) {
      const [key] = entry;
      const text = this.#form.keys === 'string' ? 'utf8' : 'latin1';
      const bytes = typeof key === 'string' ? Buffer.from(key, text) : key;
      throw decodeError(Buffer.concat([codec.prefix, bytes]), part, error);
    }
  }

  async #skip(tally: EntryTally): Promise<unknown[]> {
    const skipped = await this.#fetch((cursor) => cursor.skip());
    if (skipped === 0) return [];
    tally.unreturned += skipped - 1;
    return [[undefined, undefined]];
  }

  async #fetch<T>(read: (cursor: PinnedCursor) => Promise<T>): Promise<T> {
    const { calls } = this.#calls;
    this.#checkAborted();
    this.#hasFetched = true;
    const beganMs = calls.begin(kinds.scan);
    const result = await this.#untilAborted(calls.end(kinds.scan, beganMs, read(this.#cursor)));
    this.#checkAborted();
    return result;
  }

  #untilAborted<T>(read: Promise<T>): Promise<T> {
    const { signal } = this.#scan;
    if (!(signal instanceof AbortSignal)) return read;
    return new Promise((resolve, reject) => {
      const stop = onAbort(signal, () => {
        this.#abandoned = Promise.allSettled([read]);
        reject(iteratorAborted(signal));
      });
      read.then(resolve, reject).finally(stop);
    });
  }

  #checkAborted(): void {
    const { signal } = this.#scan;
    if (signal?.aborted === true) throw iteratorAborted(signal);
  }
}

export function iteratorAborted({ reason }: AbortSignal): ThemisError {
  const error = new ThemisError('LEVEL_ABORTED', 'The iterator was aborted.', reason);
  // The name that abstract-level and the web platform use.
  error.name = 'AbortError';
  return error;
}

function isLarge(entry: CachedEntry): boolean {
  return typeof entry[1] === 'object' && entry[1] instanceof BlobReference;
}
