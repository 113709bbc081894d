/**
 * The memory through which this thread queries the addon's reader. native/leveldb/reader/reader.h
 * describes each field. An answer is valid until the thread's next query, of any store.
 */
import { copiedPart, KiB, readU64 } from '../../../runtime/base/index.ts';
import { valueKinds } from '../records/state-record.ts';
import { expiresMsMax, expiryBytes } from '../records/stored-value.ts';

export const queryKinds = { get: 0, stored: 1, records: 2, joined: 3, count: 4 } as const;
export const queryStops = {
  gaveUp: 0,
  end: 1,
  endAfterGap: 2,
  full: 3,
  gap: 4,
  expiry: 5,
} as const;
/** In place of one of `valueKinds`. */
export const answerKinds = { missing: 4, unverified: 5 } as const;

export const numberFields = {
  version: 0,
  countedAfterMs: 1,
  cacheBytesMax: 2,
  cachedBytes: 3,
} as const;
export const wordFields = {
  kind: 8,
  isReverse: 9,
  keepsBlocks: 10,
  limit: 11,
  fromBytes: 12,
  toBytes: 13,
  prefixBytes: 14,
  pointerAt: 15,
  stop: 16,
  count: 17,
  nextBytes: 18,
  spentNs: 19,
  misses: 20,
} as const;

export const answerEntriesMax = 2048;
const entryWords = 3;
const headerBytes = 88;
const keysAt = headerBytes + 4 * entryWords * answerEntriesMax;
const dataAt = keysAt + 64 * KiB;
const memory = new ArrayBuffer(dataAt + 64 * KiB);

export const queryBytes = new Uint8Array(memory);
export const queryNumbers = new Float64Array(memory, 0, headerBytes / 8);
export const queryWords = new Int32Array(memory, 0, headerBytes / 4);
export const queryKeys = new Uint8Array(memory, keysAt, dataAt - keysAt);
const entries = new Int32Array(memory, headerBytes, entryWords * answerEntriesMax);

/** The entries of the latest answer, by their number. Positions are offsets in `bytes`. */
export class QueryAnswer {
  readonly bytes: Buffer = Buffer.from(memory, dataAt);
  readonly view: DataView = new DataView(memory, dataAt);
  /** Changes with each answer. */
  serial = 0;

  /** Of entries, or the result of a count. */
  get count(): number {
    return queryWords[wordFields.count] as number;
  }

  /** The end of the last entry. */
  get length(): number {
    return this.keyAt(this.count);
  }

  keyAt(entry: number): number {
    return entry === 0 ? 0 : this.end(entry - 1);
  }

  /** The expiry follows, if the value has one, and then the value. */
  keyEnd(entry: number): number {
    return entries[entryWords * entry] as number;
  }

  valueAt(entry: number): number {
    return this.keyEnd(entry) + (this.#expires(entry) ? expiryBytes : 0);
  }

  end(entry: number): number {
    return entries[entryWords * entry + 1] as number;
  }

  kind(entry: number): number {
    return entries[entryWords * entry + 2] as number;
  }

  /** Whether the entry is a verified record that has its value, and not a manifest. */
  isInline(entry: number): boolean {
    return (this.kind(entry) & ~valueKinds.expiring) === valueKinds.inline;
  }

  /** 0 for never. */
  expiresMs(entry: number): number {
    if (!this.#expires(entry)) return 0;
    return Math.min(readU64(this.view, this.keyEnd(entry)), expiresMsMax);
  }

  /** A copy. */
  key(entry: number): Buffer {
    const at = this.keyAt(entry);
    return copiedPart(this.bytes, at, this.keyEnd(entry) - at);
  }

  /** A copy. */
  value(entry: number): Buffer {
    const at = this.valueAt(entry);
    return copiedPart(this.bytes, at, this.end(entry) - at);
  }

  /** Begins the next answer. */
  clear(): void {
    this.serial = (this.serial + 1) & 0x3fff_ffff;
    queryWords[wordFields.count] = 0;
  }

  /** Appends an entry that another process has read. False if the answer is full. */
  add(key: Uint8Array, value: Uint8Array): boolean {
    const { count, length } = this;
    const keyEnd = length + key.length;
    if (count === answerEntriesMax || keyEnd + value.length > this.bytes.length) return false;
    this.bytes.set(key, length);
    this.bytes.set(value, keyEnd);
    entries[entryWords * count] = keyEnd;
    entries[entryWords * count + 1] = keyEnd + value.length;
    entries[entryWords * count + 2] = valueKinds.inline;
    queryWords[wordFields.count] = count + 1;
    return true;
  }

  #expires(entry: number): boolean {
    return (this.kind(entry) & valueKinds.expiring) !== 0;
  }
}

export const answer = new QueryAnswer();
