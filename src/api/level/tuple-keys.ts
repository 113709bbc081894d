/**
 * The encoding `tuple`: arrays as bytes that sort element by element, in the format of
 * FoundationDB's tuple layer. Every number is a double there, so that all numbers sort together.
 */

import { invalid } from '../../runtime/base/index.js';
import { shown } from './call-options.js';

/** A key of the encoding `tuple`. Bytes sort before strings, then numbers, then booleans. */
export type Tuple = readonly (Uint8Array | string | number | boolean)[];

const codes = { bytes: 0x01, string: 0x02, double: 0x21, false: 0x26, true: 0x27 } as const;
/** A zero ends bytes and strings. A zero inside of them is followed by this byte. */
const escaped = 0xff;
const doubleBytes = 8;

/** Throws THEMIS_CONFIG_INVALID. */
export function encodeTuple(tuple: unknown): Buffer {
  if (!Array.isArray(tuple)) {
    throw invalid(`The encoding tuple takes an array such as ['user', 7], not ${shown(tuple)}.`);
  }
  return Buffer.concat(Array.from(tuple, encodeElement));
}

/** The bounds [low, high) of the tuples that begin with these elements. */
export function tuplesFrom(prefix: unknown): readonly [Buffer, Buffer] {
  const low = encodeTuple(prefix);
  // No element begins with that byte, while a longer string may continue with it.
  return [low, Buffer.concat([low, Buffer.of(escaped)])];
}

function encodeElement(element: unknown): Buffer {
  if (typeof element === 'boolean') return Buffer.of(element ? codes.true : codes.false);
  if (element instanceof Uint8Array) return terminated(codes.bytes, element);
  // UTF-8 has no bytes for half a surrogate pair.
  if (typeof element === 'string' && !/\p{Surrogate}/u.test(element)) {
    return terminated(codes.string, Buffer.from(element));
  }
  if (typeof element !== 'number' || Number.isNaN(element)) {
    throw invalid(`A tuple has ${shown(element)}; give strings, numbers, booleans and bytes.`);
  }
  const bytes = Buffer.alloc(1 + doubleBytes, codes.double);
  // Adding 0 makes -0 the same key as 0.
  bytes.writeDoubleBE(element + 0, 1);
  flip(bytes.subarray(1), element < 0);
  return bytes;
}

function terminated(code: number, content: Uint8Array): Buffer {
  const bytes: number[] = [code];
  for (const byte of content) {
    bytes.push(byte);
    if (byte === 0) bytes.push(escaped);
  }
  bytes.push(0);
  return Buffer.from(bytes);
}

/** Makes doubles sort as bytes: inverts all bits of a negative one, and the sign of any other. */
function flip(double: Buffer, isNegative: boolean): void {
  if (isNegative) for (const [at, byte] of double.entries()) double[at] = ~byte;
  else double[0] = double.readUInt8(0) ^ 0x80;
}

/** Throws for bytes that are no tuple; its callers report that as LEVEL_DECODE_ERROR. */
export function decodeTuple(bytes: Buffer): Tuple {
  const tuple: Tuple[number][] = [];
  for (let at = 0; at < bytes.length; ) {
    const code = bytes.readUInt8(at++);
    if (code === codes.false || code === codes.true) tuple.push(code === codes.true);
    else if (code === codes.double) {
      const double = Buffer.from(bytes.subarray(at, at + doubleBytes));
      flip(double, double.readUInt8(0) < 0x80);
      tuple.push(double.readDoubleBE(0));
      at += doubleBytes;
    } else if (code === codes.bytes || code === codes.string) {
      const content: number[] = [];
      for (; bytes.readUInt8(at) !== 0 || bytes[at + 1] === escaped; at += bytes[at] ? 1 : 2) {
        content.push(bytes.readUInt8(at));
      }
      at++;
      tuple.push(code === codes.string ? Buffer.from(content).toString() : Buffer.from(content));
    } else throw invalid(`The byte ${code} begins no element of a tuple.`);
  }
  return tuple;
}
