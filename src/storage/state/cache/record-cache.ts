/**
 * Values that were read recently, by key: a hit needs no thread and no disk. Their records were
 * verified before they came here.
 *
 * Everything lies in one circular memory, so that a million records cost V8's collector nothing.
 * The oldest record makes room for a new one; if it was read since it came, it moves to the front.
 *
 *        oldest                          newest
 *   ...| a | b | c | d | e |........|    heads: bucket -> offset of its newest record
 *        ^-------' same bucket (older)
 *
 *   offset  size  field of a record, 8-byte aligned
 *        0     4  hash of the key
 *        4     4  offset of the next older record of its bucket, or -1
 *        8     4  bytes of the key; flags above them
 *       12     4  bytes of the value
 *       16     8  version
 *       24        key, value
 *
 * As in the pending index, a link leads to a live record only if that is older than the one that
 * has the link: memory that was used again is younger.
 *
 * A record is here only while it is the newest that left the pending index. `replaced` keeps that
 * true for writes that leave it, and the mark of `begin` for reads that are in flight meanwhile.
 */
import { assert, copiedPart, copyBytes, MiB } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { CacheCalls } from '../../../runtime/kernel/index.ts';
import type { Counter } from '../../../runtime/telemetry/index.ts';
import {
  leavesNoValue,
  operationHeaderBytes,
  operationKeyBytes,
  operationKinds,
  operationValueBytes,
} from '../records/command.ts';
import {
  currentHeaderBytes,
  expiryAt,
  kindOfRecord,
  recordVersion,
  storedValue,
  valueKinds,
} from '../records/state-record.ts';
import type { StoredValue } from '../records/stored-value.ts';

const none = -1;
const headerBytes = 24;
/** Field offsets in 4-byte words. */
const fields = { hash: 0, older: 1, key: 2, value: 3 } as const;
/** These bits are above limits.keyBytesMax, so they share a word with the key length. */
const flags = { kind: 1 << 16, isUsed: 1 << 18, isGone: 1 << 19, isEnd: 1 << 20 } as const;
const keyMask = flags.kind - 1;
/** Bytes of memory for each bucket. */
const bucketBytes = 128;
/** A record takes this share of the memory at most. */
const recordShare = 1 / 64;
/**
 * Beyond this share or size the buffer grows straight to its maximum, because each growth copies on
 * the event loop. The system commits its pages only as they are written.
 */
const doubledShareMax = 1 / 8;
const doubledBytesMax = 4 * MiB;
/** Such a buffer is a mapping of its own, and a huge page of 2 MiB is a small part of it. */
const hugeBytesMin = 32 * MiB;
/** Maximum records that one insertion moves to the front. */
const movesMax = 8;
/** A full cache takes one of this many offers: values that are read often still get in. */
const offersPerAdmission = 8;
/** Number of key groups whose last write is tracked, for `begin`. */
const groups = 4096;

export interface CacheMeter {
  readonly hits: Pick<Counter, 'inc'>;
  readonly misses: Pick<Counter, 'inc'>;
}

export class RecordCache {
  #bytesMax: number;
  readonly #meter: CacheMeter | undefined;
  readonly #calls: CacheCalls | undefined;
  #memory = Buffer.from(new ArrayBuffer(0));
  #words = new Int32Array(0);
  #versions = new Float64Array(0);
  #heads = new Int32Array(0);
  /** For each bucket, one of eight bits for each hash in it. Most misses end here. */
  #filters = new Uint8Array(0);
  #oldest = 0;
  #next = 0;
  #used = 0;
  /** Counts writes that left the pending index; the latest count is also kept per key group. */
  #mark = 0;
  readonly #marks = new Float64Array(groups);
  /** The records of reads that began before this mark are not cached. */
  #emptied = 0;
  #isPaused = false;
  #offers = 0;

  /** The buffer grows on demand, up to `bytesMax`. */
  constructor(bytesMax: number, meter?: CacheMeter, calls?: CacheCalls) {
    this.#bytesMax = bytesMax - (bytesMax % bucketBytes);
    this.#meter = meter;
    this.#calls = calls;
  }

  get bytes(): number {
    return this.#used;
  }

  /** True while writes bypass the pending index. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Drops all records, unless they fit the new size and the buffer has not wrapped around. */
  resize(bytesMax: number): void {
    this.#bytesMax = bytesMax - (bytesMax % bucketBytes);
    const hasWrapped = this.#oldest !== 0 || this.#next !== this.#used;
    if (hasWrapped || this.#memory.length > this.#bytesMax) this.#free();
  }

  /** Offset of the key's record, or -1. Valid until the next call that changes the cache. */
  find(key: Uint8Array, hash: number): number {
    const at = this.#find(key, 0, key.length, hash);
    if (at === none) this.#meter?.misses.inc();
    else this.#hit(at);
    return at;
  }

  versionAt(at: number): number {
    return this.#versions[(at + 16) >> 3] as number;
  }

  /** When the value expires, in milliseconds since 1970; 0 for never. */
  expiryAt(at: number): number {
    return expiryAt(this.#kindAt(at), this.#memory, this.#valueStart(at));
  }

  /** A copy of the value. */
  valueAt(at: number): StoredValue {
    const length = this.#words[(at >> 2) + fields.value] as number;
    return storedValue(this.#kindAt(at), copiedPart(this.#memory, this.#valueStart(at), length));
  }

  /** The value as a string, if it is not newer than the version, inline and without an expiry. */
  stringAt(at: number, version: number): string | undefined {
    if (this.#kindAt(at) !== valueKinds.inline || this.versionAt(at) > version) return undefined;
    const start = this.#valueStart(at);
    const end = start + (this.#words[(at >> 2) + fields.value] as number);
    return this.#memory.toString(undefined, start, end);
  }

  /** Call before reading a record from the state; pass the result to `add`. */
  begin(): number {
    return this.#mark;
  }

  /** Adds a verified record of the state, unless its key may have been written since `begin`. */
  add(key: Uint8Array, hash: number, record: Buffer, begun: number): void {
    if (this.#isPaused || begun < this.#emptied) return;
    if ((this.#marks[hash & (groups - 1)] as number) > begun) return;
    this.#insert(key, hash, record, record.length);
  }

  /** Like `add`, for a record that was read in this tick, and is cheap to read again. */
  offer(key: Uint8Array, hash: number, bytes: Buffer, length: number): void {
    const isFull = this.#used > this.#bytesMax * (1 - 2 * recordShare);
    if (this.#isPaused || (isFull && ++this.#offers % offersPerAdmission !== 0)) return;
    this.#insert(key, hash, bytes, length);
  }

  #insert(key: Uint8Array, hash: number, record: Buffer, length: number): void {
    if (this.#find(key, 0, key.length, hash) !== none) return;
    const at = this.#place(hash, key.length, length - currentHeaderBytes);
    if (at === none) return;
    (this.#words[(at >> 2) + fields.key] as number) |= kindOfRecord(record) * flags.kind;
    this.#versions[(at + 16) >> 3] = recordVersion(record);
    this.#memory.set(key, at + headerBytes);
    record.copy(this.#memory, at + headerBytes + key.length, currentHeaderBytes, length);
  }

  /** Called when an operation leaves the pending index; it is then the newest on its key. */
  replaced(hash: number, operations: Uint8Array, offset: number, version: number): void {
    this.#marks[hash & (groups - 1)] = ++this.#mark;
    if (this.#used === 0) return;
    const keyBytes = operationKeyBytes(operations, offset);
    const keyAt = offset + operationHeaderBytes;
    let at = this.#find(operations, keyAt, keyBytes, hash);
    if (at === none) return;
    const word = at >> 2;
    const kind = valueKindOf(operations[offset] as number);
    const valueBytes = operationValueBytes(operations, offset);
    const isSame = kind === this.#kindAt(at) && valueBytes === this.#words[word + fields.value];
    if (!isSame) {
      (this.#words[word + fields.key] as number) |= flags.isGone;
      at = kind === valueKinds.inline ? this.#place(hash, keyBytes, valueBytes) : none;
      if (at === none) return;
      (this.#words[(at >> 2) + fields.key] as number) |= kind * flags.kind;
      copyBytes(this.#memory, at + headerBytes, operations, keyAt, keyBytes);
    }
    this.#versions[(at + 16) >> 3] = version;
    copyBytes(this.#memory, this.#valueStart(at), operations, keyAt + keyBytes, valueBytes);
  }

  /** Disables caching until `resume`, for as long as writes bypass the pending index. */
  pause(): void {
    this.#isPaused = true;
    this.#free();
  }

  resume(): void {
    this.#isPaused = false;
    this.#emptied = ++this.#mark;
  }

  #hit(at: number): void {
    (this.#words[(at >> 2) + fields.key] as number) |= flags.isUsed;
    this.#meter?.hits.inc();
  }

  /** The collector would free the pages only at its next full collection. */
  #free(): void {
    for (const { buffer } of [this.#memory, this.#heads, this.#filters]) {
      this.#calls?.discard?.(new Uint8Array(buffer));
    }
    this.#allocate(0);
  }

  /** Replaces the memory by an empty one. */
  #allocate(length: number): void {
    this.#memory = Buffer.from(new ArrayBuffer(length));
    this.#words = new Int32Array(this.#memory.buffer);
    this.#versions = new Float64Array(this.#memory.buffer);
    this.#heads = new Int32Array(2 ** Math.ceil(Math.log2(length / bucketBytes)));
    this.#filters = new Uint8Array(this.#heads.length);
    if (length >= hugeBytesMin) {
      this.#calls?.preferHugePages?.(this.#memory);
      this.#calls?.preferHugePages?.(new Uint8Array(this.#heads.buffer));
    }
    this.#heads.fill(none);
    this.#oldest = 0;
    this.#next = 0;
    this.#used = 0;
  }

  #find(keys: Uint8Array, from: number, keyBytes: number, hash: number): number {
    if (this.#used === 0) return none;
    const bucket = hash & (this.#heads.length - 1);
    if (((this.#filters[bucket] as number) & filterBit(hash)) === 0) return none;
    const words = this.#words;
    const { length } = this.#memory;
    let at = this.#heads[bucket] as number;
    let youngest = this.#used;
    while (at !== none) {
      const age = at < this.#oldest ? at - this.#oldest + length : at - this.#oldest;
      if (age >= youngest) return none;
      youngest = age;
      const word = at >> 2;
      const isKey = words[word] === hash && this.#hasKey(at, keys, from, keyBytes);
      if (isKey) return at;
      at = words[word + fields.older] as number;
    }
    return none;
  }

  #hasKey(at: number, keys: Uint8Array, from: number, keyBytes: number): boolean {
    const word = this.#words[(at >> 2) + fields.key] as number;
    if ((word & keyMask) !== keyBytes || (word & flags.isGone) !== 0) return false;
    const memory = this.#memory;
    const start = at + headerBytes;
    for (let i = 0; i < keyBytes; i++) if (memory[start + i] !== keys[from + i]) return false;
    return true;
  }

  #kindAt(at: number): number {
    return ((this.#words[(at >> 2) + fields.key] as number) / flags.kind) & 3;
  }

  #valueStart(at: number): number {
    return at + headerBytes + ((this.#words[(at >> 2) + fields.key] as number) & keyMask);
  }

  /** Links a new record at the head of its bucket; the caller writes key and value. */
  #place(hash: number, keyBytes: number, valueBytes: number): number {
    const bytes = bytesOf(keyBytes, valueBytes);
    if (bytes > this.#bytesMax * recordShare) return none;
    while (this.#memory.length < this.#bytesMax && this.#used + bytes > this.#memory.length / 2) {
      this.#grow();
    }
    const at = this.#reserve(bytes);
    this.#link(at, hash);
    this.#words[(at >> 2) + fields.key] = keyBytes;
    this.#words[(at >> 2) + fields.value] = valueBytes;
    return at;
  }

  #link(at: number, hash: number): void {
    const bucket = hash & (this.#heads.length - 1);
    this.#words[at >> 2] = hash;
    this.#words[(at >> 2) + fields.older] = this.#heads[bucket] as number;
    this.#heads[bucket] = at;
    (this.#filters[bucket] as number) |= filterBit(hash);
  }

  /** Reserves room after the newest record, evicting the oldest ones. */
  #reserve(bytes: number): number {
    const { length } = this.#memory;
    for (let moves = 0; ;) {
      const toEnd = length - this.#next;
      const needed = toEnd < bytes ? toEnd + bytes : bytes;
      if (length - this.#used >= needed) {
        if (toEnd < bytes) this.#fillEnd(toEnd);
        return this.#advance(bytes);
      }
      if (this.#dropOldest(moves < movesMax)) moves++;
    }
  }

  #advance(bytes: number): number {
    const at = this.#next;
    this.#next = at + bytes === this.#memory.length ? 0 : at + bytes;
    this.#used += bytes;
    assert(this.#used <= this.#memory.length, 'a cached record overwrites no other record');
    return at;
  }

  /** Pads the end of the memory, because a record never wraps. */
  #fillEnd(bytes: number): void {
    this.#words[(this.#next >> 2) + fields.key] = flags.isEnd;
    this.#advance(bytes);
  }

  /** Evicts the oldest record; returns true if it was moved to the front instead. */
  #dropOldest(mayMove: boolean): boolean {
    const at = this.#oldest;
    const { length } = this.#memory;
    const word = this.#words[(at >> 2) + fields.key] as number;
    const isEnd = at + headerBytes > length || (word & flags.isEnd) !== 0;
    const bytes = isEnd ? length - at : this.#bytesAt(at);
    this.#oldest = at + bytes === length ? 0 : at + bytes;
    this.#used -= bytes;
    assert(this.#used >= 0, 'only a cached record is evicted');
    if (isEnd) return false;
    const hash = this.#words[at >> 2] as number;
    const bucket = hash & (this.#heads.length - 1);
    if (this.#heads[bucket] === at) {
      this.#heads[bucket] = none;
      this.#filters[bucket] = 0;
    }
    if (!mayMove || (word & (flags.isUsed | flags.isGone)) !== flags.isUsed) return false;
    this.#move(at, bytes, hash);
    return true;
  }

  #bytesAt(at: number): number {
    const keyBytes = (this.#words[(at >> 2) + fields.key] as number) & keyMask;
    return bytesOf(keyBytes, this.#words[(at >> 2) + fields.value] as number);
  }

  /** The oldest record's space was just freed, so the copy fits; source and target may overlap. */
  #move(from: number, bytes: number, hash: number): void {
    const toEnd = this.#memory.length - this.#next;
    if (toEnd < bytes) this.#fillEnd(toEnd);
    const at = this.#advance(bytes);
    this.#memory.copyWithin(at, from, from + bytes);
    this.#link(at, hash);
    (this.#words[(at >> 2) + fields.key] as number) &= ~flags.isUsed;
  }

  /** Doubles the memory before it first wraps, and rebuilds the links. */
  #grow(): void {
    assert(this.#oldest === 0, 'the cache grows only before its first eviction');
    const [memory, used] = [this.#memory, this.#used];
    const least = Math.min(this.#bytesMax, limits.recordCacheBytesMin);
    const doubled = Math.max(least, 2 * memory.length);
    const most = Math.min(this.#bytesMax * doubledShareMax, doubledBytesMax);
    this.#allocate(doubled > most ? this.#bytesMax : doubled);
    memory.copy(this.#memory, 0, 0, used);
    while (this.#next < used) {
      const at = this.#advance(this.#bytesAt(this.#next));
      this.#link(at, this.#words[at >> 2] as number);
    }
  }
}

/** From the high bits, since the low ones choose the bucket. */
function filterBit(hash: number): number {
  return 1 << (hash >>> 29);
}

function bytesOf(keyBytes: number, valueBytes: number): number {
  return (headerBytes + keyBytes + valueBytes + 7) & ~7;
}

/** The kind of the value that a pending operation writes, or -1 if it deletes. */
export function valueKindOf(operation: number): number {
  if (leavesNoValue(operation)) return none;
  const isBlob = (operation & 2) !== 0;
  const isExpiring = operation > operationKinds.blob;
  return (isBlob ? valueKinds.blob : 0) + (isExpiring ? valueKinds.expiring : 0);
}
