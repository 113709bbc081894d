/**
 * Entries as they go to the addon's LevelDB and come back, back to back in one buffer
 * (native/leveldb/store.h): the bytes of the key and of the value, each a little-endian u32, then
 * both. `none` stands for the length of a missing value.
 */
import { bufferOf, copiedPart, copyBytes, viewOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import { u32 } from '../records/state-record.ts';
import type { KeyValueBatch, KeyValueEntry, KeyValueIterator } from './key-value-store.ts';

export const packedHeaderBytes = 8;
const none = 0xffff_ffff;
const firstBytes = 4_096;
/** Recently released large buffers. A thread's states share them, so an idle state holds none. */
const spares: Uint8Array[] = [];
const sparesMax = 4;

/** A growable buffer of packed entries; its memory is reused after `clear`. */
export class PackedEntries implements KeyValueBatch {
  readonly #first = new Uint8Array(firstBytes);
  #memory: Uint8Array = this.#first;
  #view = viewOf(this.#memory);
  #length = 0;

  /** The packed entries; the next change overwrites them. */
  get bytes(): Uint8Array {
    return this.#memory.subarray(0, this.#length);
  }

  get length(): number {
    return this.#length;
  }

  /** Puts a value of two parts. */
  putJoined(key: Uint8Array, head: Uint8Array, rest: Uint8Array): void {
    this.#append(key, head, head.length + rest.length);
    const end = this.#length + rest.length;
    if (end > this.#memory.length) this.#grow(end);
    this.#memory.set(rest, this.#length);
    this.#length = end;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#append(key, value, value.length);
  }

  delete(key: Uint8Array): void {
    this.#append(key, nothing, none);
  }

  clear(): void {
    this.#length = 0;
    const memory = this.#memory;
    if (memory === this.#first) return;
    if (spares.length < sparesMax && memory.length <= 2 * limits.applyBytesMax) spares.push(memory);
    this.#memory = this.#first;
    this.#view = viewOf(this.#first);
  }

  #append(key: Uint8Array, value: Uint8Array, valueBytes: number): void {
    const at = this.#length;
    const keyAt = at + packedHeaderBytes;
    const valueAt = keyAt + key.length;
    const end = valueAt + value.length;
    if (end > this.#memory.length) this.#grow(end);
    this.#view.setUint32(at, key.length, true);
    this.#view.setUint32(at + 4, valueBytes, true);
    copyBytes(this.#memory, keyAt, key, 0, key.length);
    this.#memory.set(value, valueAt);
    this.#length = end;
  }

  #grow(least: number): void {
    let memory = spares.pop();
    if (memory === undefined || memory.length < least) {
      memory = new Uint8Array(Math.max(least, 2 * this.#memory.length));
    }
    memory.set(this.#memory.subarray(0, this.#length));
    this.#memory = memory;
    this.#view = viewOf(memory);
  }
}

const nothing = new Uint8Array(0);

/** The values of entries, each in its own memory, so that one does not retain the others. */
export function readValues(bytes: Buffer): (Buffer | undefined)[] {
  const view = viewOf(bytes);
  const values: (Buffer | undefined)[] = [];
  for (let at = 0; at < bytes.length;) {
    const length = view.getUint32(at + 4, true);
    at += packedHeaderBytes;
    if (length === none) {
      values.push(undefined);
      continue;
    }
    const isAlone = at === packedHeaderBytes && at + length === bytes.length;
    values.push(isAlone ? bytes.subarray(at) : copiedPart(bytes, at, length));
    at += length;
  }
  return values;
}

/** Bytes of the entries of a scan's answer; a marker follows them at the end of the range. */
export function entriesBytesOf(answer: Uint8Array, length: number): number {
  let at = 0;
  while (at < length && u32(answer, at) !== none) {
    at += packedHeaderBytes + u32(answer, at) + u32(answer, at + 4);
  }
  return at;
}

/** Takes an entry at least; returns a view. */
export function lastKeyOf(packed: Buffer): Buffer {
  for (let at = 0; ;) {
    const keyAt = at + packedHeaderBytes;
    const keyEnd = keyAt + u32(packed, at);
    at = keyEnd + u32(packed, at + 4);
    if (at >= packed.length) return packed.subarray(keyAt, keyEnd);
  }
}

/** Calls `nextPacked`, or emulates it for an iterator that lacks it. */
export function nextPacked(iterator: KeyValueIterator, count: number): Promise<Buffer> {
  return iterator.nextPacked?.(count) ?? iterator.nextv(count).then(pack);
}

function pack(entries: readonly KeyValueEntry[]): Buffer {
  const packed = new PackedEntries();
  for (const [key, value] of entries) packed.put(key, value);
  return bufferOf(packed.bytes);
}

export function readEntries(packed: Buffer): KeyValueEntry[] {
  const parts = new PackedParts(packed);
  const entries: KeyValueEntry[] = [];
  for (let at = 0; at < packed.length;) {
    const keyAt = at + packedHeaderBytes;
    const valueAt = keyAt + u32(packed, at);
    at = valueAt + u32(packed, at + 4);
    entries.push([parts.copy(keyAt, valueAt), parts.copy(valueAt, at)]);
  }
  return entries;
}

/**
 * Copies keys and values out of packed entries. Neighbours share one allocation of up to
 * `rangePageBytes`, which bounds the memory that an entry retains.
 */
export class PackedParts {
  readonly #packed: Buffer;
  readonly #end: number;
  #part: ArrayBufferLike | null = null;
  /** Added to an offset in the entries, gives the offset of the same byte in the part. */
  #shift = 0;
  #partAt = 0;
  #partEnd = 0;

  /** No part is copied from beyond `end`. */
  constructor(packed: Buffer, end = packed.length) {
    this.#packed = packed;
    this.#end = end;
  }

  copy(from: number, to: number): Buffer {
    if (this.#part === null || from < this.#partAt || to > this.#partEnd) {
      const usualEnd = Math.min(from + limits.rangePageBytes, this.#end);
      this.#partAt = from;
      this.#partEnd = Math.max(to, usualEnd);
      const part = copiedPart(this.#packed, from, this.#partEnd - from);
      this.#part = part.buffer;
      this.#shift = part.byteOffset - from;
    }
    // `subarray` would ask V8's runtime for the memory each time, at twice the cost.
    return Buffer.from(this.#part, this.#shift + from, to - from);
  }
}
