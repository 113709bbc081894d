/** Little-endian integers in byte arrays, and bytewise comparison. */
import { invalid } from './errors.ts';

/** Reads an unsigned 64-bit integer; exact up to 2^53 - 1, which every Themis counter stays below. */
export function readU64(view: DataView, offset: number): number {
  return view.getUint32(offset, true) + view.getUint32(offset + 4, true) * 2 ** 32;
}

export function writeU64(view: DataView, offset: number, value: number): void {
  view.setUint32(offset, value >>> 0, true);
  view.setUint32(offset + 4, Math.floor(value / 2 ** 32), true);
}

/** A DataView over the same bytes. */
export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** True for a Uint8Array of any realm. Under jsdom, a Buffer is no `instanceof` the global one. */
export function isBytes(value: unknown): value is Uint8Array {
  return ArrayBuffer.isView(value) && (value as Uint8Array)[Symbol.toStringTag] === 'Uint8Array';
}

/** A Buffer over the same bytes, without a copy. */
export function bufferOf(bytes: Uint8Array): Buffer {
  if (Buffer.isBuffer(bytes)) return bytes;
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/** Up to this length, a loop beats the two native calls of `Buffer.from`. */
const loopCharactersMax = 32;

/** The UTF-8 bytes of a string. Throws THEMIS_CONFIG_INVALID if it has no such bytes. */
export function utf8Bytes(string: string): Buffer {
  // Reading a character makes V8 join a concatenated string. Node.js 26 can abort if `Buffer.from`
  // has to do that, and garbage is collected meanwhile: "Lazy deopt after a fast API call".
  if (string.charCodeAt(0) > 0x7f || string.length > loopCharactersMax) return checkedUtf8(string);
  const bytes = Buffer.allocUnsafe(string.length);
  for (let at = 0; at < string.length; at++) {
    const code = string.charCodeAt(at);
    if (code > 0x7f) return checkedUtf8(string);
    bytes[at] = code;
  }
  return bytes;
}

/** Node.js encodes every unpaired surrogate as U+FFFD, so different strings would collide. */
function checkedUtf8(string: string): Buffer {
  const bytes = Buffer.from(string);
  if (bytes.length === string.length || string.isWellFormed()) return bytes;
  throw invalid(
    'A string has half a surrogate pair, such as a cut emoji, which UTF-8 cannot store. ' +
      'Cut it between characters, or give string.toWellFormed().',
  );
}

/** Below this, a loop beats making a view of the source. */
const loopBytesMax = 192;

/** Copies a range of bytes to an offset in the target. The two ranges must not overlap. */
export function copyBytes(
  target: Uint8Array,
  targetAt: number,
  memory: Uint8Array,
  at: number,
  length: number,
): void {
  if (length > loopBytesMax) {
    const { buffer } = memory;
    const source = new Uint8Array(buffer, memory.byteOffset + at, length);
    if (buffer instanceof ArrayBuffer) target.set(source, targetAt);
    else copyShared(target, targetAt, source);
    return;
  }
  for (let i = 0; i < length; i++) target[targetAt + i] = memory[at + i] as number;
}

/** From this length on, `memcpy` makes up for the call into Node.js. */
const memcpyBytesMin = 384;

/**
 * Like `target.set(source, at)`, for shared memory that no other thread uses meanwhile. V8 copies
 * that byte by byte unless both sides are aligned alike, while `fill` calls `memcpy`.
 */
export function copyShared(target: Uint8Array, at: number, source: Uint8Array): void {
  if (source.length < memcpyBytesMin) target.set(source, at);
  else Buffer.prototype.fill.call(target, source, at, at + source.length);
}

/** A copy of a part of some bytes, from Node's pool. */
export function copiedPart(bytes: Uint8Array, at: number, length: number): Buffer {
  const copy = Buffer.allocUnsafe(length);
  copyBytes(copy, 0, bytes, at, length);
  return copy;
}

/**
 * The parts in sequence, in memory of their own: for bytes that outlive their call. A short Buffer
 * from Node's pool retains a block of 64 KiB, and a view retains its frame or page.
 */
export function unpooled(parts: string | Uint8Array | readonly Uint8Array[]): Buffer {
  if (typeof parts === 'string') return unpooled(Buffer.from(parts));
  const all = isBytes(parts) ? [parts] : parts;
  const copy = Buffer.allocUnsafeSlow(all.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of all) {
    copy.set(part, at);
    at += part.length;
  }
  return copy;
}

/** Replaces the bytes in an object's fields, at any depth, by `unpooled` copies. */
export function unpoolFields<T extends object>(fields: T): T {
  for (const [name, value] of Object.entries(fields)) {
    if (isBytes(value)) Object.assign(fields, { [name]: unpooled(value) });
    else if (typeof value === 'object' && value !== null) unpoolFields(value);
  }
  return fields;
}

const slabBytes = 8 * 1024;
const pieceBytesMax = 1024;
let slab = new ArrayBuffer(slabBytes);
let slabUsed = 0;

/**
 * Zeroed memory. Small arrays are cut from a slab, because a separate allocation costs more than
 * filling them. A live array retains its slab, as Node's own small buffers do.
 */
export function smallBytes(length: number): Uint8Array {
  if (length > pieceBytesMax) return new Uint8Array(length);
  if (slabUsed + length > slabBytes) {
    slab = new ArrayBuffer(slabBytes);
    slabUsed = 0;
  }
  const bytes = new Uint8Array(slab, slabUsed, length);
  slabUsed = (slabUsed + length + 7) & ~7;
  return bytes;
}

/** Bytewise order, the order of all keys in Themis: negative, zero or positive. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  return Buffer.compare(a, b);
}

/** From this length on, one native comparison is faster than a loop. */
const comparedBytesMin = 512;

export function isZero(bytes: Uint8Array): boolean {
  const { length } = bytes;
  if (length >= comparedBytesMin) {
    // All are zero when the first is, and each equals the one before it.
    return bytes[0] === 0 && bufferOf(bytes.subarray(1)).equals(bytes.subarray(0, length - 1));
  }
  for (let i = 0; i < length; i++) if (bytes[i] !== 0) return false;
  return true;
}

export const KiB = 1024;
export const MiB = 1024 * KiB;
export const GiB = 1024 * MiB;

/** Rounds up to a multiple of `step`, a power of two; for values below 2^53. */
export function alignUp(value: number, step: number): number {
  const rest = value % step;
  return rest === 0 ? value : value + (step - rest);
}

export function latin1(bytes: Uint8Array): string {
  return bufferOf(bytes).toString('latin1');
}
