/** Reads a cursor of the store for an iterator: prefetches entries, and reads large values. */

import { harmless, type KeyRange, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { type CallTimer, kinds } from '../../runtime/slo/index.js';
import { valueOfKey } from '../../storage/blob/index.js';
import {
  BlobReference,
  bytesOfEntry,
  type EntryForm,
  type ImmediateReads,
  type StoreCursor,
  userTargets,
} from '../../storage/state/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import { PinnedCursor } from '../../store/scans/index.js';
import { builtInOf } from './built-in-encodings.js';
import { type Decoder, entryFormOf, keyDecoderIn, valueDecoderIn } from './entry-form.js';
import { EntryTally, type IteratorOptions } from './level-options.js';
import { type AnyLevel, rootOf } from './levels.js';
import { onAbort } from './signals.js';

/** The method that has made the iterator. Its items are entries, keys or values. */
export type ScanName = 'iterator' | 'keys' | 'values';

export interface CursorScan {
  readonly name: ScanName;
  readonly options: IteratorOptions;
  /** With the prefix of the sublevel, whose length is `prefixBytes`. */
  readonly bounds: KeyRange;
  readonly prefixBytes: number;
  readonly cursor: StoreCursor;
  /** `whole` reads a large value when the iterator returns it. */
  readonly store: Pick<PublicStore, 'pins' | 'whole' | 'calls'>;
}

export interface CountingIterator {
  readonly db: AnyLevel;
  readonly limit: number;
  /** Includes `CursorReader.taken`, and no entry that failed to decode. */
  readonly count: number;
}

type EncodedPart = Uint8Array | string | undefined;
type WholeEntry = [EncodedPart, EncodedPart, number?];
type StoredEntry = [EncodedPart, EncodedPart | BlobReference, number?];
type EncodedItem = WholeEntry | EncodedPart;

/** Entries that are fetched ahead. */
const prefetch = 1000;
/** `nextv` may return fewer entries than asked for; the addon and the wire take 32 bits. */
const pageEntriesMax = 2 ** 30;
/** `takeAll` reads this many slices even if it must pause: a hundred values of 1 KiB need two. */
const unpausedSlices = 2;

/**
 * The methods `take…` return decoded items without a promise; the others return encoded items, as
 * the private API of abstract-level does. Both kinds continue where the other has stopped.
 *
 * Invariants: entries are returned in the cursor's order, each once; the cursor closes after its
 * last read; the cache has no more entries than the limit allows; a cached key has the sublevel's
 * prefix only beside a large value.
 */
export class CursorReader {
  /** Items that were returned past abstract-level, which has not counted them. */
  taken = 0;
  readonly #iterator: CountingIterator;
  readonly #name: ScanName;
  readonly #options: IteratorOptions;
  readonly #prefixBytes: number;
  readonly #cursor: PinnedCursor;
  readonly #store: CursorScan['store'];
  readonly #calls: CallTimer;
  readonly #form: EntryForm;
  readonly #keyDecoder: Decoder | null;
  readonly #valueDecoder: Decoder | null;
  /** Copies, since a cursor may seek later, when the caller has reused its buffer. */
  readonly #targetOf: (target: Uint8Array) => Uint8Array;
  /** The rest of the limit. An entry that fails to decode counts, as in Level's sublevels. */
  #wanted: number;
  #cache: StoredEntry[] = [];
  #at = 0;
  #first = true;
  #hasFetched = false;
  /** The last page hit its byte limit. `nextv` reads on, since its caller asked for a count. */
  #isPageFull = false;
  /** A read that is still running after an abort; the cursor closes after it. */
  #abandoned: Promise<unknown> | null = null;

  constructor(iterator: CountingIterator, scan: CursorScan) {
    const { name, options, store } = scan;
    const kind = options.transaction === undefined ? 'iterator' : 'transaction';
    const sinceMs = options.snapshot?.sinceMs;
    this.#iterator = iterator;
    this.#wanted = iterator.limit;
    this.#name = name;
    this.#options = options;
    this.#prefixBytes = scan.prefixBytes;
    this.#cursor = new PinnedCursor(scan.cursor, store.pins, { kind, sinceMs });
    this.#store = store;
    this.#calls = store.calls;
    const { keys, values } = entryFormOf(options);
    const hasKeys = name === 'iterator' ? options.keys : name === 'keys';
    const hasValues = name === 'iterator' ? options.values : name === 'values';
    this.#form = { keys: hasKeys ? keys : 'unused', values: hasValues ? values : 'unused' };
    this.#keyDecoder = unlessUtf8(keyDecoderIn(options));
    this.#valueDecoder = unlessUtf8(valueDecoderIn(options));
    this.#targetOf = userTargets(scan.bounds);
  }

  get immediate(): ImmediateReads | undefined {
    return this.#cursor.immediate;
  }

  /** Whether no item is left, as far as that is known without a read. */
  get isAtEnd(): boolean {
    return (
      this.#wanted === 0 || (this.#at >= this.#cache.length && this.immediate?.isDone === true)
    );
  }

  /** The next prefetched item. Undefined leaves it to `next`, which reports any error. */
  take(): unknown {
    const { signal, snapshot } = this.#options;
    if (!this.#hasCached || signal?.aborted) return undefined;
    const entry = this.#cache[this.#at] as StoredEntry;
    if (!isWhole(entry)) return undefined;
    let item: unknown;
    try {
      snapshot?.ref();
      snapshot?.unref();
      item = this.#decoded(entry);
    } catch {
      return undefined;
    }
    if (item === undefined) return undefined;
    this.#at++;
    this.#wanted--;
    this.taken++;
    return item;
  }

  /** Like `take`, but first fills an empty cache from memory, unless that would need a pause. */
  takeOrRead(): unknown {
    while (this.#at >= this.#cache.length && !this.isAtEnd) {
      const reads = this.immediate;
      if (reads === undefined || reads.mustPause) return undefined;
      const beganMs = this.#calls.begin(kinds.scan);
      this.#readNow(reads, this.#nextSize());
      this.#calls.ended(kinds.scan, beganMs);
    }
    return this.take();
  }

  /**
   * All further items, which `taken` does not count yet. Null leaves them to `all`: they are too
   * many, not in memory, or large, or a decoder has thrown. That decoder must throw again.
   */
  takeAll(reads: ImmediateReads): unknown[] | null {
    const wanted = this.#wanted;
    const beganMs = this.#calls.begin(kinds.scan);
    let lacking = wanted - (this.#cache.length - this.#at);
    for (let slices = 0; lacking > 0 && !reads.isDone; slices++) {
      const isLong = slices >= unpausedSlices && reads.mustPause;
      if (isLong || !this.#readNow(reads, Math.min(lacking, prefetch))) break;
      lacking = wanted - this.#cache.length;
    }
    const items = lacking <= 0 || reads.isDone ? this.#decodeCached() : null;
    this.#calls.ended(kinds.scan, beganMs);
    return items;
  }

  /** Only while the cursor has immediate reads. */
  closeNow(): void {
    this.#cache = [];
    void this.#cursor.close();
  }

  async next(): Promise<EncodedItem> {
    if (this.#wanted === 0) return undefined;
    if (!this.#hasCached) {
      this.#cache = await this.#fetch(this.#nextSize());
      this.#at = 0;
    }
    const entry = this.#cache[this.#at++];
    if (entry === undefined) return undefined;
    const whole = isWhole(entry) ? entry : await this.#wholeEntry(entry);
    this.#wanted--;
    return this.#itemOf(whole);
  }

  nextv(size: number): Promise<EncodedItem[]> {
    const { tally } = this.#options;
    const isCount = tally instanceof EntryTally && this.#wanted === Number.POSITIVE_INFINITY;
    return isCount ? this.#skip(tally) : this.#page(Math.min(size, this.#wanted));
  }

  async all(): Promise<EncodedItem[]> {
    let all: EncodedItem[] = [];
    while (this.#wanted > 0) {
      const items = await this.#page(Math.min(this.#wanted, prefetch));
      if (items.length === 0) break;
      if (all.length === 0) all = items;
      else all.push(...items);
    }
    return all;
  }

  seek(target: Uint8Array): void {
    this.#cache = [];
    this.#at = 0;
    this.#first = true;
    this.#cursor.seek(this.#targetOf(target));
  }

  async close(): Promise<void> {
    this.#cache = [];
    if (!this.#hasFetched) return this.#cursor.close().then(() => this.#store.pins.nextTurn());
    if (this.#abandoned === null) return this.#cursor.close();
    const db = rootOf(this.#iterator.db) as AnyLevel;
    const closing = this.#abandoned.then(() => this.#cursor.close());
    const closed = closing.catch(harmless('the caller has the abort'));
    const resource = { close: () => closed, [Symbol.asyncDispose]: () => closed };
    db.attachResource(resource);
    void closed.then(() => db.detachResource(resource));
  }

  /** An expired iterator returns no prefetched entries. */
  get #hasCached(): boolean {
    return this.#at < this.#cache.length && !this.#cursor.hasExpired;
  }

  /** The size of the next prefetch. Without a limit often only one entry is wanted. */
  #nextSize(): number {
    const wanted = this.#wanted;
    const isFirst = this.#first;
    this.#first = false;
    return isFirst && wanted === Number.POSITIVE_INFINITY ? 1 : Math.min(wanted, prefetch);
  }

  /** Appends to the cache. False if memory cannot answer. */
  #readNow(reads: ImmediateReads, size: number): boolean {
    this.#hasFetched = true;
    const entries = reads.readNow(this.#form, size, this.#prefixBytes);
    if (entries === null) return false;
    this.#dropUnused(entries);
    const isEmpty = this.#at >= this.#cache.length;
    this.#cache = isEmpty ? entries : this.#cache.slice(this.#at).concat(entries);
    this.#at = 0;
    return true;
  }

  #decodeCached(): unknown[] | null {
    const entries = this.#at === 0 ? this.#cache : this.#cache.slice(this.#at);
    const isText = this.#name === 'iterator' && (this.#keyDecoder ?? this.#valueDecoder) === null;
    if (isText && entries.every(isStrings)) return entries;
    if (!entries.every(isWhole)) return null;
    const items: unknown[] = entries;
    let at = 0;
    try {
      for (; at < entries.length; at++) items[at] = this.#decoded(entries[at] as WholeEntry);
      return items;
    } catch {
      this.#cache = entries.slice(at);
      this.#at = 0;
      return null;
    }
  }

  /** Reuses the entry, which stays as it is if a decoder throws. */
  #decoded(entry: WholeEntry): unknown {
    const key = decoded(this.#keyDecoder, entry[0]);
    const value = decoded(this.#valueDecoder, entry[1]);
    if (this.#name !== 'iterator') return this.#name === 'keys' ? key : value;
    entry[0] = key;
    entry[1] = value;
    return entry;
  }

  #itemOf(entry: WholeEntry): EncodedItem {
    return this.#name === 'iterator' ? entry : entry[this.#name === 'keys' ? 0 : 1];
  }

  async #page(size: number): Promise<EncodedItem[]> {
    this.#first = false;
    if (size === 0) return [];
    let entries: StoredEntry[];
    if (this.#hasCached) {
      entries = this.#cache.slice(this.#at, this.#at + size);
      this.#at += entries.length;
    } else {
      const count = Math.min(size, pageEntriesMax);
      entries = await this.#fetch(count);
      while (this.#isPageFull) {
        for (const entry of await this.#fetch(count - entries.length)) entries.push(entry);
      }
    }
    const whole = entries.every(isWhole) ? entries : await this.#wholeEntries(entries);
    this.#wanted -= whole.length;
    return this.#name === 'iterator' ? whole : whole.map((entry) => this.#itemOf(entry));
  }

  async #skip(tally: EntryTally): Promise<EncodedItem[]> {
    const skipped = await this.#read((cursor) => cursor.skip());
    this.#checkAborted();
    if (skipped === 0) return [];
    tally.unreturned += skipped - 1;
    return [[undefined, undefined]];
  }

  async #wholeEntry([key, value, ...expiry]: StoredEntry): Promise<WholeEntry> {
    if (!(value instanceof BlobReference)) return [key, value, ...expiry];
    const read = () => valueOfKey(key as Uint8Array | undefined, this.#store.whole(value));
    return [this.#unprefixed(key), await this.#untilAborted(this.#cursor.use(read)), ...expiry];
  }

  /** Reads large values sequentially; the caller's count bounds the memory. */
  async #wholeEntries(entries: StoredEntry[]): Promise<WholeEntry[]> {
    const whole: WholeEntry[] = [];
    for (const entry of entries) whole.push(await this.#wholeEntry(entry));
    return whole;
  }

  #read<T>(read: (cursor: PinnedCursor) => Promise<T>): Promise<T> {
    this.#checkAborted();
    this.#hasFetched = true;
    const calls = this.#calls;
    return this.#untilAborted(calls.end(kinds.scan, calls.begin(kinds.scan), read(this.#cursor)));
  }

  async #fetch(size: number): Promise<StoredEntry[]> {
    const read = await this.#read((cursor) => cursor.nextIn(this.#form, size));
    this.#checkAborted();
    this.#isPageFull =
      read.length < size &&
      read.reduce((sum, entry) => sum + bytesOfEntry(entry), 0) >= limits.mergedPageBytes;
    const entries: StoredEntry[] = read;
    if (this.#prefixBytes > 0) {
      for (const entry of entries) if (isWhole(entry)) entry[0] = this.#unprefixed(entry[0]);
    }
    if (this.#options.expiries !== true) {
      for (const entry of entries) if (entry.length > 2) entry.length = 2;
    }
    this.#dropUnused(entries);
    return entries;
  }

  #dropUnused(entries: StoredEntry[]): void {
    const { keys, values } = this.#form;
    if (keys === 'unused') for (const entry of entries) entry[0] = undefined;
    if (values !== 'unused' && this.#options.largeValues !== false) return;
    for (const entry of entries) {
      if (!isWhole(entry)) entry[0] = this.#unprefixed(entry[0]);
      if (values === 'unused' || !isWhole(entry)) entry[1] = undefined;
    }
  }

  #unprefixed(key: EncodedPart): EncodedPart {
    const bytes = this.#prefixBytes;
    if (bytes === 0 || key === undefined) return key;
    return typeof key === 'string' ? key.slice(bytes) : key.subarray(bytes);
  }

  #untilAborted<T>(read: Promise<T>): Promise<T> {
    const { signal } = this.#options;
    if (!(signal instanceof AbortSignal)) return read;
    return new Promise((resolve, reject) => {
      const stop = onAbort(signal, () => {
        this.#abandoned = Promise.allSettled([read]);
        reject(this.#aborted());
      });
      read.then(resolve, reject).finally(stop);
    });
  }

  #checkAborted(): void {
    if (this.#options.signal?.aborted === true) throw this.#aborted();
  }

  #aborted(): ThemisError {
    const { reason } = this.#options.signal ?? {};
    const error = new ThemisError('LEVEL_ABORTED', 'The iterator was aborted.', reason);
    // The name that abstract-level and the web platform use.
    error.name = 'AbortError';
    return error;
  }
}

/** Null stands for `utf8`, which needs no call for a string. */
function unlessUtf8(decoder: Decoder): Decoder | null {
  return builtInOf(decoder)?.name === 'utf8+buffer' ? null : decoder;
}

function decoded(decoder: Decoder | null, part: EncodedPart): EncodedPart {
  if (part === undefined) return undefined;
  if (decoder === null) return typeof part === 'string' ? part : part.toString();
  return decoder.decode(part as never) as EncodedPart;
}

function isStrings(entry: StoredEntry): boolean {
  return typeof entry[0] === 'string' && typeof entry[1] === 'string';
}

function isWhole(entry: StoredEntry): entry is WholeEntry {
  return typeof entry[1] === 'string' || !(entry[1] instanceof BlobReference);
}
