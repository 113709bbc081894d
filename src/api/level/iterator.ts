/** abstract-level's iterator over a cursor of the store. */

import { AbstractIterator, type AbstractLevel } from 'abstract-level';
import { harmless, ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { kinds, unmeasured } from '../../runtime/slo/index.js';
import { valueOfKey } from '../../storage/blob/index.js';
import {
  BlobReference,
  bytesOfEntry,
  type EntryForm,
  type StoreCursor,
  userTargets,
} from '../../storage/state/index.js';
import type { PublicStore } from '../../store/contract/index.js';
import { PinnedCursor } from '../../store/scans/index.js';
import { type Decoder, entryFormOf, keyDecoderIn, valueDecoderIn } from './entry-form.js';
import { EntryTally, type IteratorOptions } from './level-options.js';
import { onAbort } from './signals.js';

type EncodedPart = Uint8Array | string | undefined;
type IteratorEntry = [EncodedPart, EncodedPart, number?];
type StoredEntry = [EncodedPart, EncodedPart | BlobReference, number?];
/** abstract-level's type for decoded entries, whatever the encodings. */
type DecodedEntry = [Uint8Array, Uint8Array];

/** Entries fetched ahead by `next`. */
const prefetch = 1000;

/** `whole` reads a large value when the iterator returns it. */
type IteratedStore = Pick<PublicStore, 'pins' | 'whole' | 'calls'>;

/** `nextv` may return fewer entries than asked for; the addon and the wire take 32 bits. */
const pageEntriesMax = 2 ** 30;

/**
 * Invariants: entries are returned in the cursor's order, each once; the cursor closes after its
 * last read.
 */
export class ThemisIterator<Level> extends AbstractIterator<Level, Uint8Array, Uint8Array> {
  readonly #cursor: PinnedCursor;
  readonly #keys: boolean;
  readonly #values: boolean;
  readonly #largeValues: boolean;
  readonly #expiries: boolean;
  readonly #signal: AbortSignal | undefined;
  readonly #snapshot: IteratorOptions['snapshot'];
  readonly #tally: IteratorOptions['tally'];
  readonly #form: EntryForm;
  readonly #keyDecoder: Decoder;
  readonly #valueDecoder: Decoder;
  readonly #store: IteratedStore;
  /** Copies, since a cursor may seek later, when the caller has reused its buffer. */
  readonly #targetOf: (target: Uint8Array) => Uint8Array;
  #cache: StoredEntry[] = [];
  #at = 0;
  /** Entries that `for await` took directly, which abstract-level has not counted. */
  #taken = 0;
  #first = true;
  #hasFetched = false;
  /** The last page hit its byte limit. `nextv` reads on, since its caller asked for a count. */
  #isPageFull = false;
  /** A read that is still running after an abort; the cursor closes after it. */
  #abandoned: Promise<unknown> | null = null;

  constructor(db: Level, options: IteratorOptions, cursor: StoreCursor, store: IteratedStore) {
    super(db, options);
    const { snapshot, transaction } = options;
    const kind = transaction === undefined ? 'iterator' : 'transaction';
    this.#store = store;
    this.#cursor = new PinnedCursor(cursor, store.pins, { kind, sinceMs: snapshot?.sinceMs });
    this.#keys = options.keys;
    this.#values = options.values;
    this.#largeValues = options.largeValues !== false;
    this.#expiries = options.expiries === true;
    this.#signal = options.signal;
    this.#snapshot = snapshot;
    this.#tally = options.tally instanceof EntryTally ? options.tally : undefined;
    const { keys, values } = entryFormOf(options);
    this.#form = { keys: this.#keys ? keys : 'unused', values: this.#values ? values : 'unused' };
    this.#keyDecoder = keyDecoderIn(options);
    this.#valueDecoder = valueDecoderIn(options);
    this.#targetOf = userTargets(options);
  }

  override get count(): number {
    return super.count + this.#taken;
  }

  override [Symbol.asyncIterator](): AsyncGenerator<DecodedEntry, void, unknown> {
    const entries = new ReadyEntries(super[Symbol.asyncIterator](), () => this.#takeReady());
    return entries as AsyncIterableIterator<DecodedEntry> as AsyncGenerator<DecodedEntry, void>;
  }

  async _next(): Promise<IteratorEntry | undefined> {
    const wanted = this.limit - this.count;
    if (wanted === 0) return undefined;
    if (this.#hasCached) return this.#entryAt(this.#at++);
    // Without a limit often only one entry is wanted.
    const size =
      this.#first && wanted === Number.POSITIVE_INFINITY ? 1 : Math.min(wanted, prefetch);
    this.#first = false;
    this.#cache = await this.#fetch(size);
    this.#at = 0;
    return this.#entryAt(this.#at++);
  }

  _nextv(size: number): Promise<IteratorEntry[]> {
    if (this.#tally !== undefined && this.limit === Number.POSITIVE_INFINITY)
      return this.#skip(this.#tally);
    return this.#page(Math.min(size, this.limit - this.count));
  }

  async _all(): Promise<IteratorEntry[]> {
    let all: IteratorEntry[] = [];
    for (let left = this.limit - this.count; left > 0; ) {
      const entries = await this.#page(Math.min(left, prefetch));
      if (entries.length === 0) break;
      left -= entries.length;
      if (all.length === 0) all = entries;
      else all.push(...entries);
    }
    return all;
  }

  _seek(target: Uint8Array): void {
    this.#cache = [];
    this.#at = 0;
    this.#first = true;
    this.#cursor.seek(this.#targetOf(target));
  }

  async _close(): Promise<void> {
    this.#cache = [];
    if (!this.#hasFetched) return this.#cursor.close().then(() => this.#store.pins.nextTurn());
    if (this.#abandoned === null) return this.#cursor.close();
    const db = this.db as AbstractLevel<Uint8Array>;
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

  /** Decodes the next prefetched entry. Undefined leaves it to `next`, which reports any error. */
  #takeReady(): DecodedEntry | undefined {
    if (!this.#hasCached || this.count >= this.limit || this.#signal?.aborted) return undefined;
    const entry = this.#cache[this.#at] as StoredEntry;
    if (!isWhole(entry)) return undefined;
    try {
      this.#snapshot?.ref();
      this.#snapshot?.unref();
      const key = decoded(this.#keyDecoder, entry[0]);
      entry[1] = decoded(this.#valueDecoder, entry[1]);
      entry[0] = key;
    } catch {
      return undefined;
    }
    this.#at++;
    this.#taken++;
    return entry as DecodedEntry;
  }

  async #page(size: number): Promise<IteratorEntry[]> {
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
    return entries.every(isWhole) ? entries : this.#wholeEntries(entries);
  }

  async #skip(tally: EntryTally): Promise<IteratorEntry[]> {
    const skipped = await this.#read((cursor) => cursor.skip());
    this.#checkAborted();
    if (skipped === 0) return [];
    tally.unreturned += skipped - 1;
    return [[undefined, undefined]];
  }

  /** Returns an inline value without a promise. */
  #entryAt(at: number): IteratorEntry | undefined | Promise<IteratorEntry> {
    const entry = this.#cache[at];
    return entry === undefined || isWhole(entry) ? entry : this.#wholeEntry(entry);
  }

  async #wholeEntry([key, value, ...expiry]: StoredEntry): Promise<IteratorEntry> {
    if (!(value instanceof BlobReference)) return [key, value, ...expiry];
    return [
      key,
      await this.#untilAborted(
        this.#cursor.use(() => valueOfKey(key as Uint8Array | undefined, this.#store.whole(value))),
      ),
      ...expiry,
    ];
  }

  /** Reads large values sequentially; the caller's count bounds the memory. */
  async #wholeEntries(entries: StoredEntry[]): Promise<IteratorEntry[]> {
    const whole: IteratorEntry[] = [];
    for (const entry of entries) whole.push(await this.#wholeEntry(entry));
    return whole;
  }

  #read<T>(read: (cursor: PinnedCursor) => Promise<T>): Promise<T> {
    this.#checkAborted();
    this.#hasFetched = true;
    const calls = this.#store.calls ?? unmeasured;
    return this.#untilAborted(calls.end(kinds.scan, calls.begin(kinds.scan), read(this.#cursor)));
  }

  async #fetch(size: number): Promise<StoredEntry[]> {
    const read = await this.#read((cursor) => cursor.nextIn(this.#form, size));
    this.#checkAborted();
    this.#isPageFull =
      read.length < size &&
      read.reduce((sum, entry) => sum + bytesOfEntry(entry), 0) >= limits.mergedPageBytes;
    const entries: StoredEntry[] = read;
    if (!this.#expiries) for (const entry of entries) if (entry.length > 2) entry.length = 2;
    if (!this.#keys) for (const entry of entries) entry[0] = undefined;
    if (!this.#values) for (const entry of entries) entry[1] = undefined;
    if (!this.#largeValues) for (const entry of entries) if (!isWhole(entry)) entry[1] = undefined;
    return entries;
  }

  #untilAborted<T>(read: Promise<T>): Promise<T> {
    const signal = this.#signal;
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
    if (this.#signal?.aborted === true) throw this.#aborted();
  }

  #aborted(): ThemisError {
    const error = new ThemisError(
      'LEVEL_ABORTED',
      'The iterator was aborted.',
      this.#signal?.reason,
    );
    // The name that abstract-level and the web platform use.
    error.name = 'AbortError';
    return error;
  }
}

function decoded(decoder: Decoder, part: EncodedPart): EncodedPart {
  return part === undefined ? undefined : (decoder.decode(part as never) as EncodedPart);
}

function isWhole(entry: StoredEntry): entry is IteratorEntry {
  return !(entry[1] instanceof BlobReference);
}

/**
 * Speeds up `for await`: an entry that is already in memory is returned without a generator step.
 */
class ReadyEntries<T> implements AsyncIterableIterator<T> {
  readonly #generator: AsyncGenerator<T, void, unknown>;
  readonly #take: () => T | undefined;
  /** Steps of the generator that have not settled; later entries must not overtake them. */
  #steps = 0;
  /** A generator that has not started would not close its iterator on `return`. */
  #hasStarted = false;

  /** `take` returns the next entry, or undefined to leave it to abstract-level's generator. */
  constructor(generator: AsyncGenerator<T, void, unknown>, take: () => T | undefined) {
    this.#generator = generator;
    this.#take = take;
  }

  next(): Promise<IteratorResult<T, void>> {
    const value = this.#hasStarted && this.#steps === 0 ? this.#take() : undefined;
    if (value === undefined) return this.#step(this.#generator.next());
    return Promise.resolve({ value, done: false });
  }

  return(): Promise<IteratorResult<T, void>> {
    return this.#step(this.#generator.return());
  }

  throw(error: unknown): Promise<IteratorResult<T, void>> {
    return this.#step(this.#generator.throw(error));
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async #step(step: Promise<IteratorResult<T, void>>): Promise<IteratorResult<T, void>> {
    this.#steps++;
    try {
      const result = await step;
      this.#hasStarted = result.done !== true;
      return result;
    } finally {
      this.#steps--;
    }
  }
}
