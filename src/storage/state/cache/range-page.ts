/**
 * All records of a short interval of keys, in their order, in one piece of memory:
 *
 *   offset  size  field of a record
 *        0     2  bytes of the key
 *        2     1  kind of the value (state-record.ts)
 *        3        key, value
 *
 * A write of the interval changes the page in place, so that it never has to be read again.
 */

import {
  compareKeys,
  copyBytes,
  intervalBetween,
  type KeyInterval,
  lowerBound,
} from '../../../runtime/base/index.js';
import type { KeyValueEntry } from '../kv/key-value-store.js';
import { currentHeaderBytes, kindOfRecord } from '../records/state-record.js';
import type { EntryForm, FormedEntry } from '../records/store-cursor.js';
import { PageEntries } from './page-entries.js';

const headerBytes = 3;
/** Approximate memory of a page's objects, without its records. */
const overheadBytes = 512;

/** A value as stored in commands and in the state: its kind, and its bytes [from, to). */
export interface ValueSlice {
  readonly kind: number;
  readonly bytes: Uint8Array;
  readonly from: number;
  readonly to: number;
}

/** Entries, and the rest of the interval that they were read from. */
export interface PageRead {
  readonly entries: FormedEntry[];
  readonly rest: KeyInterval | null;
  /** Of the records that were read. */
  readonly bytes: number;
}

export class RangePage {
  readonly from: Uint8Array;
  /** Exclusive upper bound of the page's keys; null if unbounded. */
  to: Uint8Array | null;
  /** The records are valid for this version and all later ones. */
  version: number;
  /** Whether it was read since the last eviction pass. */
  isUsed = false;
  #bytes = Buffer.alloc(0);
  /** Where each record begins, and the end of the last one. */
  #starts = [0];

  /** `records`: every record of the interval, by user key, in the state's format. */
  constructor({ from, to }: KeyInterval, version: number, records: readonly KeyValueEntry[]) {
    this.from = from;
    this.to = to;
    this.version = version;
    let length = 0;
    for (const [key, record] of records) {
      length += headerBytes + key.length + record.length - currentHeaderBytes;
      this.#starts.push(length);
    }
    this.#bytes = Buffer.allocUnsafeSlow(length);
    for (let at = 0; at < records.length; at++) {
      const [key, record] = records[at] as KeyValueEntry;
      const valueAt = this.#writeKey(this.#starts[at] as number, key, kindOfRecord(record));
      record.copy(this.#bytes, valueAt, currentHeaderBytes);
    }
  }

  get records(): number {
    return this.#starts.length - 1;
  }

  /** Bytes of the records. */
  get length(): number {
    return this.#starts[this.records] as number;
  }

  get memoryBytes(): number {
    return overheadBytes + this.#bytes.length + 8 * this.#starts.length;
  }

  /** Applies a write to the page; a null `value` deletes the key. */
  write(key: Uint8Array, value: ValueSlice | null): void {
    const at = this.#indexOf(key);
    const isThere = at < this.records && this.#compareAt(at, key) === 0;
    if (isThere || value !== null) this.#replace(at, isThere ? 1 : 0, key, value);
  }

  /** Up to `count` entries from the start of an interval that begins here; in reverse, the end. */
  read({ from, to }: KeyInterval, isReverse: boolean, count: number, form: EntryForm): PageRead {
    const low = compareKeys(from, this.from) <= 0 ? 0 : this.#indexOf(from);
    const isToEnd = to === null || (this.to !== null && compareKeys(to, this.to) >= 0);
    const high = isToEnd ? this.records : this.#indexOf(to);
    if (isReverse) {
      const first = Math.max(low, high - count);
      const end = first > low ? this.#keyAt(first) : this.from;
      const rest = intervalBetween(from, end);
      const entries = this.#entries(first, high, form).reverse();
      return { entries, rest, bytes: this.#bytesOf(first, high) };
    }
    const last = Math.min(high, low + count);
    const next = last < high ? this.#keyAt(last) : this.to;
    const rest = next === null ? null : intervalBetween(next, to);
    return { entries: this.#entries(low, last, form), rest, bytes: this.#bytesOf(low, last) };
  }

  /** Appends the records of `next`, which must begin where this page ends. */
  join(next: RangePage): void {
    const start = this.length;
    this.#resize(start + next.length);
    next.#bytes.copy(this.#bytes, start, 0, next.length);
    for (let at = 1; at <= next.records; at++) {
      this.#starts.push(start + (next.#starts[at] as number));
    }
    this.to = next.to;
    this.version = Math.max(this.version, next.version);
  }

  /** Moves the upper half of the records to a new page; null for a single record. */
  split(): RangePage | null {
    const middle = this.records >>> 1;
    if (middle === 0) return null;
    const start = this.#starts[middle] as number;
    const upper = new RangePage({ from: this.#keyAt(middle), to: this.to }, this.version, []);
    upper.#resize(this.length - start);
    this.#bytes.copy(upper.#bytes, 0, start, this.length);
    upper.#starts = this.#starts.slice(middle).map((at) => at - start);
    this.#starts.length = middle + 1;
    this.#resize(start);
    this.to = upper.from;
    return upper;
  }

  #bytesOf(first: number, end: number): number {
    return (this.#starts[end] as number) - (this.#starts[first] as number);
  }

  /** Copies, which belong to the caller. */
  #entries(first: number, end: number, form: EntryForm): FormedEntry[] {
    const bytes = this.#bytes;
    const starts = this.#starts;
    const page = new PageEntries(bytes, starts[end] as number, form);
    const entries: FormedEntry[] = [];
    for (let at = first; at < end; at++) {
      const record = starts[at] as number;
      const keyAt = record + headerBytes;
      const valueAt = keyAt + keyBytesAt(bytes, record);
      const kind = bytes[record + 2] as number;
      entries.push(page.entry(kind, keyAt, valueAt, valueAt, starts[at + 1] as number));
    }
    return entries;
  }

  /** Index of the first record whose key is not below this one. */
  #indexOf(key: Uint8Array): number {
    return lowerBound(0, this.records, (at) => this.#compareAt(at, key) < 0);
  }

  #compareAt(at: number, key: Uint8Array): number {
    const bytes = this.#bytes;
    const record = this.#starts[at] as number;
    const keyBytes = keyBytesAt(bytes, record);
    const start = record + headerBytes;
    const both = Math.min(keyBytes, key.length);
    for (let i = 0; i < both; i++) {
      const order = (bytes[start + i] as number) - (key[i] as number);
      if (order !== 0) return order;
    }
    return keyBytes - key.length;
  }

  #keyAt(at: number): Uint8Array {
    const record = this.#starts[at] as number;
    const key = new Uint8Array(keyBytesAt(this.#bytes, record));
    copyBytes(key, 0, this.#bytes, record + headerBytes, key.length);
    return key;
  }

  /** Replaces `removed` records from index `at` with one record, or none if `value` is null. */
  #replace(at: number, removed: number, key: Uint8Array, value: ValueSlice | null): void {
    const start = this.#starts[at] as number;
    const end = this.#starts[at + removed] as number;
    const added = value === null ? 0 : headerBytes + key.length + value.to - value.from;
    const shift = added - (end - start);
    this.#move(end, shift);
    if (value === null) this.#starts.splice(at, removed);
    else if (removed === 0) this.#starts.splice(at, 0, start);
    if (shift !== 0) {
      const moved = value === null ? at : at + 1;
      for (let i = moved; i <= this.records; i++) (this.#starts[i] as number) += shift;
    }
    if (value === null) return;
    const valueAt = this.#writeKey(start, key, value.kind);
    this.#bytes.set(value.bytes.subarray(value.from, value.to), valueAt);
  }

  /** Returns the offset of the value. */
  #writeKey(start: number, key: Uint8Array, kind: number): number {
    const bytes = this.#bytes;
    bytes[start] = key.length;
    bytes[start + 1] = key.length >>> 8;
    bytes[start + 2] = kind;
    bytes.set(key, start + headerBytes);
    return start + headerBytes + key.length;
  }

  /** Shifts the records from `end` on by `shift` bytes, to open or close a gap. */
  #move(end: number, shift: number): void {
    const { length } = this;
    const needed = length + shift;
    // Leave room for further writes.
    if (needed > this.#bytes.length) this.#resize(needed + (needed >>> 2));
    if (shift !== 0 && end < length) this.#bytes.copyWithin(end + shift, end, length);
  }

  #resize(capacity: number): void {
    const resized = Buffer.allocUnsafeSlow(capacity);
    this.#bytes.copy(resized);
    this.#bytes = resized;
  }
}

function keyBytesAt(bytes: Uint8Array, record: number): number {
  return (bytes[record] as number) | ((bytes[record + 1] as number) << 8);
}
