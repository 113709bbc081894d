/**
 * Short ranges that were read recently, so that the next scan of them needs no thread and no disk.
 *
 *   keys      ---[ page )[ page )-----[ page )---->      a gap: not known
 *
 * A page has all records of its interval, which were verified before they came here. Writes change
 * the pages as they leave the pending index. So once everything up to a version has left the
 * pending index, a page holds exactly the state at that version, unless the page is of a later one.
 */
import {
  compareKeys,
  intervalBetween,
  type KeyInterval,
  lowerBound,
} from '../../../runtime/base/index.js';
import { limits } from '../../../runtime/config/index.js';
import type { KeyValueEntry } from '../kv/key-value-store.js';
import {
  operationHeaderBytes,
  operationKeyBytes,
  operationValueBytes,
} from '../records/command.js';
import { asBytes } from '../records/store-cursor.js';
import { latin1Of } from './page-entries.js';
import { type PageRead, RangePage } from './range-page.js';
import { type CacheMeter, valueKindOf } from './record-cache.js';

/** Maximum share of the memory for a page of several records, and for one of a long record. */
const pageShare = 1 / 16;
const longPageShare = 1 / 8;
/**
 * Adding a range costs a third of reading it from the state. So each cache hit earns credit for one
 * add, and the cache starts with full credit. Without credit only a sample of ranges is added, to
 * detect whether they are read again.
 */
const creditMax = 1_000;
const addedWithoutCredit = 1 / 8;
/**
 * Adding a range that was peeked costs as much as the peek, and a hit saves only part of one. It is
 * free while the cache has room, so that an index that fits ends up in it. Once it evicts pages, it
 * takes the credit of many hits, and a refused peek earns a little.
 */
const peekedCredit = { whenFull: 32, refused: 1 / 32 } as const;
const fullShare = 7 / 8;
/**
 * Updating pages can double the cost of a write, and the page of an empty range absorbs every new
 * key. So all pages are dropped after this many writes without a scan, plus about one write per
 * record that was cached at the last scan.
 */
const unreadWritesMin = 4_096;
const usualRecordBytes = 128;

export class RangeCache {
  #bytesMax: number;
  readonly #meter: CacheMeter | undefined;
  /** In the order of their keys. */
  readonly #pages: RangePage[] = [];
  /** The lower bound of each page. A search of the pages themselves misses the processor's cache. */
  readonly #names: string[] = [];
  #bytes = 0;
  /** Incremented whenever the underlying state changes. */
  #mark = 0;
  #isPaused = false;
  /** Clock hand: where the search for pages to evict resumes. */
  #hand = 0;
  #credit = creditMax;
  /** Writes after which the pages are dropped, unless a scan comes first. */
  #writesLeft = 0;

  constructor(bytesMax: number, meter?: CacheMeter) {
    this.#bytesMax = bytesMax;
    this.#meter = meter;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Maximum bytes of records in one page. */
  get #pageBytesMax(): number {
    return Math.min(limits.rangePageBytes, this.#bytesMax * pageShare);
  }

  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax;
    this.#makeRoom();
  }

  /** Read it when taking a snapshot of the state whose records are to be added. */
  get mark(): number {
    return this.#mark;
  }

  /**
   * Up to `count` entries from the start of an interval (in reverse, its end), perhaps none, and
   * the rest of the interval; null on a miss.
   */
  read(
    interval: KeyInterval,
    isReverse: boolean,
    version: number,
    count: number,
    form = asBytes,
  ): PageRead | null {
    const page = isReverse ? this.#pageBelow(interval.to) : this.#pageOf(interval.from);
    if (page === undefined || page.version > version) {
      this.#meter?.misses.inc();
      return null;
    }
    this.#meter?.hits.inc();
    page.isUsed = true;
    this.#scanned();
    this.#credit = Math.min(creditMax, this.#credit + 1);
    return page.read(interval, isReverse, count, form);
  }

  /** Whether to `add` a range that was read on the event loop; charges what `add` does not. */
  admitsPeeked(): boolean {
    const { whenFull, refused } = peekedCredit;
    const price = this.#bytes < this.#bytesMax * fullShare ? 0 : whenFull;
    const isAdmitted = this.#credit >= price;
    this.#credit += isAdmitted ? 1 - price : refused;
    return isAdmitted;
  }

  /**
   * Adds all records of an interval, verified and by user key, from a snapshot that was taken at
   * `mark` and has nothing newer than `version`. They are dropped if the state changed since, and
   * mostly while the cache gets no hits.
   */
  add(
    interval: KeyInterval,
    records: readonly KeyValueEntry[],
    version: number,
    mark: number,
  ): void {
    if (this.#isPaused || mark !== this.#mark) return;
    this.#credit += addedWithoutCredit;
    if (this.#credit < 1) return;
    this.#credit--;
    let next = 0;
    for (const gap of this.#gapsIn(interval)) {
      while (isBelow(records[next], gap.from)) next++;
      const first = next;
      while (next < records.length && (gap.to === null || isBelow(records[next], gap.to))) next++;
      this.#fill(gap, records.slice(first, next), version);
    }
    this.#makeRoom();
    this.#scanned();
  }

  /** Called when an operation leaves the pending index; it is then the newest on its key. */
  replaced(operations: Uint8Array, offset: number, version: number): void {
    this.#mark++;
    if (this.#pages.length === 0) return;
    if (this.#writesLeft-- === 0) this.#empty();
    const keyAt = offset + operationHeaderBytes;
    const from = keyAt + operationKeyBytes(operations, offset);
    const key = operations.subarray(keyAt, from);
    const at = this.#indexOf(key);
    const page = this.#pages[at];
    if (page === undefined || !isReaching(page, key)) return;
    const kind = valueKindOf(operations[offset] as number);
    const to = from + operationValueBytes(operations, offset);
    this.#bytes -= page.memoryBytes;
    page.write(key, kind < 0 ? null : { kind, bytes: operations, from, to });
    page.version = Math.max(page.version, version);
    this.#bytes += page.memoryBytes;
    if (page.length > this.#pageBytesMax) this.#divide(at, page);
    this.#makeRoom();
  }

  /** Disables caching until `resume`, for as long as writes bypass the pending index. */
  pause(): void {
    this.#isPaused = true;
    this.#mark++;
    this.#empty();
  }

  resume(): void {
    this.#isPaused = false;
    this.#mark++;
  }

  #scanned(): void {
    this.#writesLeft = unreadWritesMin + Math.floor(this.#bytes / usualRecordBytes);
  }

  #empty(): void {
    this.#pages.length = 0;
    this.#names.length = 0;
    this.#bytes = 0;
  }

  /** The parts of an interval that no page covers. */
  #gapsIn({ from, to }: KeyInterval): KeyInterval[] {
    const gaps: KeyInterval[] = [];
    let start = from;
    for (let at = Math.max(0, this.#indexOf(from)); ; at++) {
      const page = this.#pages[at];
      const isLast = page === undefined || (to !== null && compareKeys(page.from, to) >= 0);
      const gap = intervalBetween(start, isLast ? to : page.from);
      if (gap !== null) gaps.push(gap);
      if (isLast || page.to === null) return gaps;
      if (compareKeys(page.to, start) > 0) start = page.to;
    }
  }

  /** Builds pages from the records of a gap. */
  #fill(gap: KeyInterval, records: readonly KeyValueEntry[], version: number): void {
    let { from } = gap;
    let first = 0;
    let bytes = 0;
    for (let at = 0; at < records.length; at++) {
      const [key, record] = records[at] as KeyValueEntry;
      const length = key.length + record.length;
      if (bytes + length > this.#pageBytesMax && at > first) {
        const to = Uint8Array.from(key);
        this.#insert(new RangePage({ from, to }, version, records.slice(first, at)));
        [from, first, bytes] = [to, at, 0];
      }
      bytes += length;
    }
    this.#insert(new RangePage({ from, to: gap.to }, version, records.slice(first)));
  }

  #insert(page: RangePage): void {
    if (page.memoryBytes > this.#bytesMax * longPageShare) return;
    const at = this.#indexOf(page.from) + 1;
    this.#put(at, page);
    this.#join(at);
    this.#join(at - 1);
  }

  /** Merges two small adjacent pages. */
  #join(at: number): void {
    const page = this.#pages[at];
    const next = this.#pages[at + 1];
    if (page === undefined || next === undefined || page.to === null) return;
    if (page.length + next.length > this.#pageBytesMax) return;
    if (compareKeys(page.to, next.from) !== 0) return;
    this.#bytes -= page.memoryBytes;
    page.join(next);
    this.#bytes += page.memoryBytes;
    this.#drop(at + 1, next);
  }

  /** Splits a page that grew too large, or drops it if it holds a single record. */
  #divide(at: number, page: RangePage): void {
    this.#bytes -= page.memoryBytes;
    const upper = page.split();
    this.#bytes += page.memoryBytes;
    if (upper === null) {
      if (page.memoryBytes > this.#bytesMax * longPageShare) this.#drop(at, page);
      return;
    }
    this.#put(at + 1, upper);
  }

  #makeRoom(): void {
    while (this.#bytes > this.#bytesMax) {
      const page = this.#pages[this.#hand];
      if (page === undefined) this.#hand = 0;
      else if (page.isUsed) {
        page.isUsed = false;
        this.#hand++;
      } else this.#drop(this.#hand, page);
    }
  }

  #put(at: number, page: RangePage): void {
    this.#pages.splice(at, 0, page);
    this.#names.splice(at, 0, latin1Of(page.from));
    this.#bytes += page.memoryBytes;
  }

  #drop(at: number, page: RangePage): void {
    this.#pages.splice(at, 1);
    this.#names.splice(at, 1);
    this.#bytes -= page.memoryBytes;
  }

  /** The page whose interval contains the key. */
  #pageOf(key: Uint8Array): RangePage | undefined {
    const page = this.#pages[this.#indexOf(key)];
    return page !== undefined && isReaching(page, key) ? page : undefined;
  }

  /** The page that covers the keys just below `key`; null means the end of the key space. */
  #pageBelow(key: Uint8Array | null): RangePage | undefined {
    if (key === null) {
      const last = this.#pages.at(-1);
      return last?.to === null ? last : undefined;
    }
    const at = this.#indexOf(key);
    const found = this.#pages[at];
    const isAbove = found !== undefined && compareKeys(found.from, key) === 0;
    const page = isAbove ? this.#pages[at - 1] : found;
    const isThere = page !== undefined && (page.to === null || compareKeys(page.to, key) >= 0);
    return isThere ? page : undefined;
  }

  /** Index of the last page that begins at or below the key, or -1. */
  #indexOf(key: Uint8Array): number {
    const name = latin1Of(key);
    const names = this.#names;
    return lowerBound(0, names.length, (at) => (names[at] as string) <= name) - 1;
  }
}

function isBelow(record: KeyValueEntry | undefined, key: Uint8Array): boolean {
  return record !== undefined && compareKeys(record[0], key) < 0;
}

/** Whether the key is below the page's upper bound. */
function isReaching({ to }: RangePage, key: Uint8Array): boolean {
  return to === null || compareKeys(key, to) < 0;
}
