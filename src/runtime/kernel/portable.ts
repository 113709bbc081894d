/**
 * The portable kernel: CRC32C by Node.js, and for short ranges in TypeScript, slicing by 8. Eight
 * bytes are eight table lookups that do not wait for each other.
 */

import * as zlib from 'node:zlib';
import { isBytes, ThemisError } from '../base/index.ts';
import type { Kernel } from './kernel.ts';

/** Deno 2.9 lacks the function, and so do the types of Node.js. */
const { crc32c: zlibCrc32c } = zlib as { crc32c?: (bytes: Uint8Array, seed: number) => number };

/** For fewer bytes, the view and the call of zlib cost more than the tables. */
const zlibBytesMin = 192;

/** tables[k][b] is the CRC of byte b followed by k zero bytes. */
function makeTables(): Eight {
  const first = Int32Array.from({ length: 256 }, (_, byte) => {
    let crc = byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
    return crc;
  });
  const tables = [first];
  for (let last = first; tables.length < 8; tables.push(last)) {
    last = last.map((crc) => (crc >>> 8) ^ (first[crc & 0xff] as number));
  }
  return tables as Eight;
}

/**
 * The loop over bytes [from, end), from and to a raw register. V8 compiles the tables that a
 * closure holds into the code as constants: a quarter faster than tables of the module.
 */
function makeSlicing([t0, t1, t2, t3, t4, t5, t6, t7]: Eight) {
  return (bytes: Uint8Array, from: number, end: number, register: number): number => {
    let crc = register;
    let at = from;
    for (; end - at >= 8; at += 8) {
      const later =
        (t3[bytes[at + 4] as number] as number) ^
        (t2[bytes[at + 5] as number] as number) ^
        (t1[bytes[at + 6] as number] as number) ^
        (t0[bytes[at + 7] as number] as number);
      crc ^=
        (bytes[at] as number) |
        ((bytes[at + 1] as number) << 8) |
        ((bytes[at + 2] as number) << 16) |
        ((bytes[at + 3] as number) << 24);
      crc = later ^ at4(t7, crc, 0) ^ at4(t6, crc, 8) ^ (at4(t5, crc, 16) ^ at4(t4, crc, 24));
    }
    for (; at < end; at++) {
      crc = (crc >>> 8) ^ (t0[(crc ^ (bytes[at] as number)) & 0xff] as number);
    }
    return crc;
  };
}

type Eight = [
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
  Int32Array,
];

/** The entry of a table for the byte of `word` that starts at bit `shift`. */
function at4(table: Int32Array, word: number, shift: number): number {
  return table[(word >>> shift) & 0xff] as number;
}

const sliced = makeSlicing(makeTables());

/** CRC32C of a range that the caller has checked. */
function compute(bytes: Uint8Array, offset: number, length: number, seed: number): number {
  const end = offset + length;
  if (length >= zlibBytesMin && zlibCrc32c) return zlibCrc32c(bytes.subarray(offset, end), seed);
  return ~sliced(bytes, offset, end, ~seed) >>> 0;
}

/** The portable crc32c, for other kernels' short ranges too. See Kernel.crc32c. */
export function crc32cPortable(
  bytes: Uint8Array,
  offset: number,
  length: number,
  seed: number,
): number {
  if (!isRange(bytes, offset, length, seed)) refuseRange(bytes, offset, length, seed);
  return compute(bytes, offset, length, seed);
}

/** Kernel.crc32cRanges for a tier that computes one range after the other. */
export function rangesBy(crc32c: Kernel['crc32c']): Kernel['crc32cRanges'] {
  return (bytes, ranges, count, results) => {
    checkRanges(bytes, ranges, count, results);
    for (let i = 0; i < count; i++) {
      results[i] = crc32c(bytes, ranges[2 * i] as number, ranges[2 * i + 1] as number, 0);
    }
  };
}

export const portableKernel: Kernel = Object.freeze({
  name: 'portable',
  crc32c: crc32cPortable,
  crc32cRanges: rangesBy(compute),
});

function refuse(message: string): never {
  throw new ThemisError('THEMIS_KERNEL_ARGUMENT', `${message} Pass ranges inside their buffer.`);
}

/**
 * Argument checks of the TypeScript kernels, so that all tiers refuse the same calls with the same
 * messages before touching memory. The addon repeats them: native code must not trust its caller.
 *
 * Explains why crc32c refuses. Called only after isRange failed, so it may be slow.
 */
export function refuseRange(
  bytes: unknown,
  offset: unknown,
  length: unknown,
  seed: unknown,
): never {
  if (!isBytes(bytes)) return refuse('bytes is not a Uint8Array.');
  if (typeof seed !== 'number' || seed >>> 0 !== seed) {
    return refuse(`seed ${String(seed)} is not an unsigned 32-bit integer.`);
  }
  return refuse(
    `offset ${String(offset)} and length ${String(length)} leave the ${bytes.length} bytes.`,
  );
}

/** True for valid arguments of crc32c. NaN, fractions and other types fail a comparison. */
export function isRange(bytes: Uint8Array, offset: number, length: number, seed: number): boolean {
  return (
    isBytes(bytes) &&
    Number.isSafeInteger(offset) &&
    Number.isSafeInteger(length) &&
    offset >= 0 &&
    length >= 0 &&
    length <= bytes.length - offset &&
    seed >>> 0 === seed
  );
}

/** Checks the shapes of a crc32cRanges call, and that no pair leaves the bytes. */
function checkRanges(
  bytes: Uint8Array,
  ranges: Uint32Array,
  count: number,
  results: Uint32Array,
): void {
  if (!isBytes(bytes)) refuse('bytes is not a Uint8Array.');
  if (!(ranges instanceof Uint32Array)) refuse('ranges is not a Uint32Array.');
  if (!(results instanceof Uint32Array)) refuse('results is not a Uint32Array.');
  if (!Number.isSafeInteger(count) || count < 0) refuse(`count ${String(count)} is not a count.`);
  if (count > ranges.length >>> 1) refuse(`ranges has fewer than ${count} pairs.`);
  if (count > results.length) refuse(`results has fewer than ${count} elements.`);
  const size = bytes.length;
  for (let i = 0; i < count; i++) {
    const offset = ranges[2 * i] as number;
    const length = ranges[2 * i + 1] as number;
    if (offset + length > size) {
      refuse(`Range ${i}: offset ${offset} and length ${length} leave the ${size} bytes.`);
    }
  }
}
