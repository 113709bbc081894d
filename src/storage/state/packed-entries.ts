/**
 * Entries as they go to the addon's LevelDB and come back, back to back in one buffer
 * (native/leveldb/store.h): the bytes of the key and of the value, each a little-endian u32, then
 * both. `none` stands for the length of a missing value.
 */
import { copiedPart, copyBytes, viewOf } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { KeyValueBatch, KeyValueEntry } from './key-value-store.js';

const headerBytes = 8;
const none = 0xffff_ffff;
const firstBytes = 4_096;
/** Larger memory that was cleared last. The states of a thread share it, so an idle one has none. */
const spares: Uint8Array[] = [];
const sparesMax = 4;

/** Entries that are written one by one; the memory is used again after `clear`. */
export class PackedEntries implements KeyValueBatch {
  readonly #first = new Uint8Array(firstBytes);
  #memory: Uint8Array = this.#first;
  #view = viewOf(this.#memory);
  #length = 0;

  /** The packed entries; the next change overwrites them. */
  get bytes(): Uint8Array {
    return this.#memory.subarray(0, this.#length);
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
    const keyAt = at + headerBytes;
    const valueAt = keyAt + key.length;
    const end = valueAt + value.length;
    if (end > this.#memory.length) this.#grow(end);
    this.#view.setUint32(at, key.length, true);
    this.#view.setUint32(at + 4, valueBytes, true);
    copyBytes(this.#memory, keyAt, key, 0, key.length);
    copyBytes(this.#memory, valueAt, value, 0, value.length);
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
  for (let at = 0; at < bytes.length; ) {
    const length = view.getUint32(at + 4, true);
    at += headerBytes;
    if (length === none) {
      values.push(undefined);
      continue;
    }
    const isAlone = at === headerBytes && at + length === bytes.length;
    values.push(isAlone ? bytes.subarray(at) : copiedPart(bytes, at, length));
    at += length;
  }
  return values;
}

export interface PackedRead {
  readonly entries: KeyValueEntry[];
  readonly isEnd: boolean;
}

/**
 * The entries of a scan, and whether they are its last. An entry retains the memory of its
 * neighbours, so they are copied to parts of `rangePageBytes`, or of one entry.
 */
export function readEntries(bytes: Buffer): PackedRead {
  const view = viewOf(bytes);
  const entries: KeyValueEntry[] = [];
  const isOnePart = bytes.length <= limits.rangePageBytes;
  // `subarray` would ask V8's runtime for the memory each time, at twice the cost.
  let { buffer: part, byteOffset: shift } = bytes;
  let partEnd = isOnePart ? bytes.length : 0;
  for (let at = 0; at < bytes.length; ) {
    const keyBytes = view.getUint32(at, true);
    if (keyBytes === none) return { entries, isEnd: true };
    const valueBytes = view.getUint32(at + 4, true);
    const keyAt = at + headerBytes;
    at = keyAt + keyBytes + valueBytes;
    if (at > partEnd) {
      partEnd = Math.max(at, Math.min(keyAt + limits.rangePageBytes, bytes.length));
      const copy = copiedPart(bytes, keyAt, partEnd - keyAt);
      part = copy.buffer;
      shift = copy.byteOffset - keyAt;
    }
    entries.push([
      Buffer.from(part, shift + keyAt, keyBytes),
      Buffer.from(part, shift + keyAt + keyBytes, valueBytes),
    ]);
  }
  return { entries, isEnd: false };
}
