/** abstract-level's iterator over a cursor of the store. */

import { AbstractIterator, type AbstractLevel } from 'abstract-level';
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import { kinds, unmeasured } from '../../runtime/slo/index.js';
import { valueOfKey } from '../../storage/blob/index.js';
import {
  BlobReference,
  bytesOfEntry,
  type StoreCursor,
  userTargets,
} from '../../storage/state/index.js';
import { LeasedCursor, type PublicStore } from '../../store/contract/index.js';
import type { IteratorOptions } from './level-options.js';
import { onAbort } from './signals.js';

type IteratorEntry = [Uint8Array | undefined, Uint8Array | undefined, number?];
type StoredEntry = [Uint8Array | undefined, Uint8Array | BlobReference | undefined, number?];

/** Entries fetched ahead by `next`. */
const prefetch = 1000;

/** `whole` reads a large value when the iterator returns it. */
type IteratedStore = Pick<PublicStore, 'leases' | 'whole' | 'calls'>;

/** `nextv` may return fewer entries than asked for; the addon and the wire take 32 bits. */
const pageEntriesMax = 2 ** 30;

export class ThemisIterator<Level> extends AbstractIterator<Level, Uint8Array, Uint8Array> {
  readonly #cursor: LeasedCursor;
  readonly #keys: boolean;
  readonly #values: boolean;
  readonly #largeValues: boolean;
  readonly #expiries: boolean;
  readonly #signal: AbortSignal | undefined;
  readonly #store: IteratedStore;
  /** Copies, since a cursor may seek later, when the caller has reused its buffer. */
  readonly #targetOf: (target: Uint8Array) => Uint8Array;
  #cache: StoredEntry[] = [];
  #at = 0;
  #first = true;
  #hasFetched = false;
  /** The last page ended because of its bytes. `nextv` continues, since its caller set the size. */
  #isPageFull = false;
  /** A read that the signal has left behind; the cursor closes after it. */
  #abandoned: Promise<unknown> | null = null;

  constructor(db: Level, options: IteratorOptions, cursor: StoreCursor, store: IteratedStore) {
    super(db, options);
    const { snapshot, transaction } = options;
    const kind = transaction === undefined ? 'iterator' : 'transaction';
    this.#store = store;
    this.#cursor = new LeasedCursor(cursor, store.leases, { kind, sinceMs: snapshot?.sinceMs });
    this.#keys = options.keys;
    this.#values = options.values;
    this.#largeValues = options.largeValues !== false;
    this.#expiries = options.expiries === true;
    this.#signal = options.signal;
    this.#targetOf = userTargets(options);
  }

  async _next(): Promise<IteratorEntry | undefined> {
    if (this.#hasCached) return this.#entryAt(this.#at++);
    // Without a limit often only one entry is wanted.
    const wanted = this.limit - this.count;
    const size =
      this.#first && wanted === Number.POSITIVE_INFINITY ? 1 : Math.min(wanted, prefetch);
    this.#first = false;
    this.#cache = await this.#fetch(size);
    this.#at = 0;
    return this.#entryAt(this.#at++);
  }

  async _nextv(size: number): Promise<IteratorEntry[]> {
    this.#first = false;
    if (this.#hasCached) {
      const taken = this.#cache.slice(this.#at, this.#at + size);
      this.#at += taken.length;
      return this.#wholeEntries(taken);
    }
    const count = Math.min(size, pageEntriesMax);
    const entries = await this.#fetch(count);
    while (this.#isPageFull) {
      for (const entry of await this.#fetch(count - entries.length)) entries.push(entry);
    }
    return this.#wholeEntries(entries);
  }

  _seek(target: Uint8Array): void {
    this.#cache = [];
    this.#at = 0;
    this.#first = true;
    this.#cursor.seek(this.#targetOf(target));
  }

  async _close(): Promise<void> {
    this.#cache = [];
    if (!this.#hasFetched) return this.#cursor.close().then(() => this.#store.leases.nextTurn());
    if (this.#abandoned === null) return this.#cursor.close();
    const db = this.db as AbstractLevel<Uint8Array>;
    const closing = this.#abandoned.then(() => this.#cursor.close());
    const closed = closing.catch(() => undefined); // Its caller has the error of the signal.
    const resource = { close: () => closed, [Symbol.asyncDispose]: () => closed };
    db.attachResource(resource);
    void closed.then(() => db.detachResource(resource));
  }

  /** An expired iterator returns no prefetched entries. */
  get #hasCached(): boolean {
    return this.#at < this.#cache.length && !this.#cursor.hasExpired;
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
      await this.#untilAborted(this.#cursor.use(() => valueOfKey(key, this.#store.whole(value)))),
      ...expiry,
    ];
  }

  /** Reads large values sequentially; the caller's count bounds the memory. */
  async #wholeEntries(entries: StoredEntry[]): Promise<IteratorEntry[]> {
    if (entries.every(isWhole)) return entries;
    const whole: IteratorEntry[] = [];
    for (const entry of entries) whole.push(await this.#wholeEntry(entry));
    return whole;
  }

  async #fetch(size: number): Promise<StoredEntry[]> {
    this.#checkAborted();
    this.#hasFetched = true;
    const calls = this.#store.calls ?? unmeasured;
    const page = calls.end(kinds.scan, calls.begin(kinds.scan), this.#cursor.nextv(size));
    const read = await this.#untilAborted(page);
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

function isWhole(entry: StoredEntry): entry is IteratorEntry {
  return !(entry[1] instanceof BlobReference);
}
