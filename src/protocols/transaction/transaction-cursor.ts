/**
 * A transaction's cursor: the store's entries merged with the transaction's own writes, both as of
 * the cursor's creation.
 *
 * Invariant: the tracked spans cover every fetched entry and the gaps between entries, so a phantom
 * insert is a conflict.
 */

import { assert, type KeyRange, must } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  bytesOfEntry,
  type StoreCursor,
  type StoreEntry,
  skipByReading,
  skipOf,
} from '../../storage/state/index.ts';
import { type KeySpan, keyOf, nameOf, spanOf } from './common/key-span.ts';
import type { ScanStart } from './scan-starts.ts';
import type { OwnCursor } from './sorted-writes.ts';

export interface TransactionCursorDeps {
  /** Throws when the transaction has ended. */
  readonly checkOpen: () => void;
  /** Opens the cursor of the store; called by the first read, which needs `count` entries. */
  readonly open: (count: number) => Promise<StoreCursor>;
  readonly range: KeyRange;
  /** Cursor over the transaction's own writes in the range. */
  readonly own: OwnCursor;
  readonly start: ScanStart;
  /** Adds a span to the transaction's reads. The cursor extends that span as it advances. */
  readonly track: (span: KeySpan) => void;
  /** Called after each read with the added span; throws when that span was written meanwhile. */
  readonly check: (span: KeySpan) => void;
  /** Called when a read reaches the end of the range. */
  readonly finished: () => void;
  readonly closed: () => void;
}

export class TransactionCursor implements StoreCursor {
  /** Called when the cursor closes, which the end of its transaction also causes. */
  onClose: () => void = () => undefined;
  readonly #deps: TransactionCursorDeps;
  readonly #isReverse: boolean;
  /** The key at which the next fetch begins; null means after the last key. */
  #from: string | null;
  #span: KeySpan | null = null;
  #cursor: StoreCursor | null = null;
  #target: Uint8Array | null = null;
  #isClosed = false;
  #stored: { readonly name: string; readonly entry: StoreEntry }[] = [];
  #storedAt = 0;
  #isDone = false;
  /** True until the cursor returns an entry or seeks: it has passed only deleted keys. */
  #isAtStart = true;

  constructor(deps: TransactionCursorDeps) {
    this.#deps = deps;
    this.#isReverse = deps.range.reverse === true;
    const { low, high } = spanOf(deps.range);
    this.#from = this.#isReverse ? high : low;
    if (deps.start.name !== null) this.#moveTo(deps.start.name);
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    const entries: StoreEntry[] = [];
    let hidden = 0;
    // Only stored entries count toward the byte limit: own writes are in memory anyway.
    for (let bytes = 0; entries.length < count && bytes < limits.mergedPageBytes;) {
      if (this.#storedAt === this.#stored.length && !this.#isDone) {
        // Fetch more while own deletes hide the stored entries: each fetch may be a round trip.
        await this.#fetch(Math.max(count - entries.length, hidden));
      }
      const stored = this.#stored[this.#storedAt];
      const own = this.#deps.own.current;
      if (stored === undefined && own === undefined) break;
      if (stored !== undefined && (own === undefined || this.#isBefore(stored.name, own.name))) {
        entries.push(stored.entry);
        bytes += bytesOfEntry(stored.entry);
        this.#storedAt++;
        continue;
      }
      const { name, value } = must(own, 'one of both is there');
      if (stored?.name === name) {
        this.#storedAt++;
        if (value === null) hidden++;
      }
      this.#deps.own.next();
      if (value !== null) entries.push([keyOf(name), Buffer.from(value)]);
      else if (this.#isAtStart && entries.length === 0) this.#deps.start.passed(name);
    }
    this.#isAtStart = false;
    const fetchedTo = this.#stored.at(-1)?.name;
    const trackedTo = this.#isReverse ? this.#span?.low : this.#span?.high;
    assert(fetchedTo === undefined || fetchedTo === trackedTo, 'every fetched entry is tracked');
    return entries;
  }

  /** Only the store counts by itself, so own writes in the range need the keys. */
  async skip(): Promise<number> {
    const { own, start, finished } = this.#deps;
    if (!this.#isAtStart || own.current !== undefined || start.name !== null)
      return skipByReading(this);
    const skipped = await skipOf(await this.#opened(0));
    if (skipped === 0) finished();
    // A count has no position, so each step reads the whole range.
    if (this.#span === null) this.#extendSpan(undefined);
    else this.#deps.check(this.#span);
    return skipped;
  }

  seek(target: Uint8Array): void {
    this.#isAtStart = false;
    this.#moveTo(nameOf(target));
  }

  #moveTo(name: string): void {
    this.#target = keyOf(name);
    this.#stored = [];
    this.#storedAt = 0;
    this.#isDone = false;
    this.#from = name;
    this.#span = null;
    this.#deps.own.seek(name);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const cursor = this.#cursor;
    this.#cursor = null;
    this.#deps.closed();
    this.onClose();
    await cursor?.close();
  }

  async #fetch(count: number): Promise<void> {
    const entries = await (await this.#opened(count)).nextv(count);
    this.#stored = entries.map((entry) => ({ name: nameOf(entry[0]), entry }));
    this.#storedAt = 0;
    this.#isDone = entries.length === 0;
    if (this.#isDone) this.#deps.finished();
    this.#extendSpan(this.#stored.at(-1)?.name);
  }

  async #opened(count: number): Promise<StoreCursor> {
    const { checkOpen, open } = this.#deps;
    checkOpen();
    const cursor = this.#cursor ?? (await open(this.#target === null ? count : 0));
    this.#cursor = cursor;
    if (this.#isClosed) await this.close();
    checkOpen();
    if (this.#target !== null) cursor.seek(this.#target);
    this.#target = null;
    return cursor;
  }

  /** Tracks the keys up to `last` as read; without `last`, up to the end of the range. */
  #extendSpan(last: string | undefined): void {
    const { range, track, check } = this.#deps;
    const { low, high } = spanOf(range);
    const from = this.#from;
    this.#from = last ?? (this.#isReverse ? low : high);
    const read: KeySpan = this.#isReverse
      ? { low: this.#from ?? '', high: from }
      : { low: from ?? '', high: this.#from };
    if (this.#span === null) {
      this.#span = read;
      track(read);
    } else if (this.#isReverse) this.#span.low = read.low;
    else this.#span.high = read.high;
    check(read);
  }

  #isBefore(a: string, b: string): boolean {
    return this.#isReverse ? a > b : a < b;
  }
}
