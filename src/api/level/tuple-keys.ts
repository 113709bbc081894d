/**
 * The encoding `tuple`: arrays as bytes that sort element by element, in the format of
 * FoundationDB's tuple layer. Every number is a double there, so that all numbers sort together.
 * A bigint is one of its integers. Times have codes that the format leaves to applications:
 *
 *   40  Date                 its milliseconds, as a double
 *   41  Temporal.Instant     an integer: its nanoseconds
 *   42  Temporal.PlainDate   an integer: 10,000 * year + 100 * month + day in ISO 8601; its string
 *   43  Temporal.Duration    an integer: its length in nanoseconds; its balanced string
 */
import { types } from 'node:util';
import {
  copiedPart,
  copyBytes,
  durationNs,
  invalid,
  isBytes,
  type TemporalValue,
  temporalClass,
  temporalFrom,
  utf8Bytes,
  viewOf,
} from '../../runtime/base/index.ts';
import { shown } from './call-options.ts';

/** A key of the encoding `tuple`. Bytes sort before strings, then numbers, then booleans. */
export type Tuple = readonly (Uint8Array | string | number | boolean)[];

/** An element of a key. Values of different types never sort together: `7n` is not `7`. */
export type KeyPart =
  | Tuple[number]
  | bigint
  | Date
  | TemporalValue<'Instant'>
  | TemporalValue<'PlainDate'>
  | TemporalValue<'Duration'>;

/** The position of null among the values of an index. Other tuples have no null. */
export type NullOrder = 'first' | 'last';

const nullCodes = { first: 0x00, last: 0xfe } as const;

const codes = {
  bytes: 0x01,
  string: 0x02,
  /** The code of another integer differs from this by its sign and its length in bytes. */
  zero: 0x14,
  double: 0x21,
  false: 0x26,
  true: 0x27,
  date: 0x40,
  instant: 0x41,
  plainDate: 0x42,
  duration: 0x43,
} as const;
/** An integer of this length or more has its length in the byte after its code. */
const longIntegerBytes = 9;
/** A zero ends bytes and strings. A zero inside of them is followed by this byte. */
const escaped = 0xff;

/** The first and the last code of each type. */
const codeRanges = {
  string: [codes.string, codes.string],
  number: [codes.double, codes.double],
  bigint: [codes.zero - longIntegerBytes, codes.zero + longIntegerBytes],
  boolean: [codes.false, codes.true],
  bytes: [codes.bytes, codes.bytes],
  date: [codes.date, codes.date],
  instant: [codes.instant, codes.instant],
  plainDate: [codes.plainDate, codes.plainDate],
  duration: [codes.duration, codes.duration],
} as const;

/** A type that a field of a key or an index can have. */
export type KeyPartType = keyof typeof codeRanges;
export type PartType = KeyPartType | 'null';
export const keyPartTypes = Object.keys(codeRanges) as KeyPartType[];

/** Null for an object that a tuple cannot have. */
export function objectPartType(part: object): KeyPartType | null {
  if (types.isDate(part)) return 'date';
  if (isBytes(part) || types.isAnyArrayBuffer(part)) return 'bytes';
  const name = temporalClass(part);
  if (name === 'Instant') return 'instant';
  if (name === 'PlainDate') return 'plainDate';
  return name === 'Duration' ? 'duration' : null;
}

/** Takes a valid element of a tuple. */
export function partType(part: unknown): PartType {
  if (typeof part !== 'object') return typeof part as KeyPartType;
  return (part && objectPartType(part)) ?? 'null';
}

/** `encodeTuple` writes here, and returns a copy. */
let scratch = Buffer.allocUnsafeSlow(1024);
const doubleBytes = 8;
const double = Buffer.alloc(doubleBytes);
const doubleView = viewOf(double);

/** The bytes of a tuple, after those of `start`. Throws THEMIS_CONFIG_INVALID. */
export function encodeTuple(tuple: unknown, start?: Uint8Array, nulls?: NullOrder): Buffer {
  if (!Array.isArray(tuple)) {
    throw invalid(`The encoding tuple takes an array such as ['user', 7], not ${shown(tuple)}.`);
  }
  let at = start?.length ?? 0;
  reserve(0, at);
  if (start !== undefined) copyBytes(scratch, 0, start, 0, at);
  for (const element of tuple) at = writeElement(at, element, nulls);
  return copiedPart(scratch, 0, at);
}

/** The bounds [low, high) of the tuples that begin with these elements. */
export function tuplesFrom(
  prefix: unknown,
  start?: Uint8Array,
  nulls?: NullOrder,
): readonly [Buffer, Buffer] {
  const low = encodeTuple(prefix, start, nulls);
  const high = Buffer.allocUnsafe(low.length + 1);
  copyBytes(high, 0, low, 0, low.length);
  // No element begins with that byte, while a longer string may continue with it.
  high[low.length] = escaped;
  return [low, high];
}

/** The same for tuples whose next element has this type; without one, is not null. */
export function tuplesWithNext(
  prefix: unknown,
  type: PartType | undefined,
  start: Uint8Array,
  nulls?: NullOrder,
): readonly [Buffer, Buffer] {
  const head = encodeTuple(prefix, start, nulls);
  const [first, last] =
    type === undefined || type === 'null' ? [codes.bytes, codes.duration] : codeRanges[type];
  return [Buffer.concat([head, Buffer.of(first)]), Buffer.concat([head, Buffer.of(last + 1)])];
}

function reserve(at: number, bytes: number): void {
  if (at + bytes <= scratch.length) return;
  const larger = Buffer.allocUnsafeSlow(2 * (at + bytes));
  scratch.copy(larger, 0, 0, at);
  scratch = larger;
}

/** Each of these functions returns the position after its element. */
function writeElement(at: number, element: unknown, nulls: NullOrder | undefined): number {
  reserve(at, 1 + double.length);
  if (typeof element === 'string') return writeString(at, element);
  if (typeof element === 'boolean') return scratch.writeUInt8(codes[`${element}`], at);
  if (typeof element === 'bigint') return writeInteger(at, element);
  if (element === null && nulls !== undefined) return scratch.writeUInt8(nullCodes[nulls], at);
  if (typeof element === 'number') return writeDouble(at, codes.double, element);
  const type = typeof element === 'object' && element !== null ? objectPartType(element) : null;
  if (type === 'date') return writeDouble(at, codes.date, (element as Date).getTime());
  if (isBytes(element)) return writeTerminated(at, codes.bytes, element);
  if (type === 'bytes') return writeElement(at, new Uint8Array(element as ArrayBuffer), nulls);
  if (type === null) throw noElement(shown(element));
  return writeTemporal(scratch.writeUInt8(codeRanges[type][0], at), type, element);
}

function writeTemporal(at: number, type: KeyPartType, value: unknown): number {
  if (type === 'instant') return writeInteger(at, (value as Temporal.Instant).epochNanoseconds);
  if (type === 'plainDate')
    return writeString(writeInteger(at, dayOrder(value as Temporal.PlainDate)), String(value));
  const duration = value as Temporal.Duration;
  return writeString(writeInteger(at, durationNs(duration)), String(inLargestUnits(duration)));
}

/** Makes PT60M the same key as PT1H. Days and longer units depend on a calendar, so they stay. */
function inLargestUnits(duration: Temporal.Duration): Temporal.Duration {
  const { years, months, weeks, days } = duration;
  const time = duration.with({ years: 0, months: 0, weeks: 0, days: 0 });
  return time.round({ largestUnit: 'hours' }).with({ years, months, weeks, days });
}

function dayOrder(date: Temporal.PlainDate): bigint {
  const { year, month, day } = date.withCalendar('iso8601');
  return BigInt(10_000 * year + 100 * month + day);
}

function writeDouble(at: number, code: number, number: number): number {
  if (Number.isNaN(number)) throw noElement(code === codes.date ? 'Invalid Date' : 'NaN');
  // Adding 0 makes -0 the same key as 0.
  doubleView.setFloat64(0, number + 0);
  flipDouble(number < 0);
  scratch[at] = code;
  copyBytes(scratch, at + 1, double, 0, doubleBytes);
  return at + 1 + doubleBytes;
}

function noElement(element: string): Error {
  const wanted =
    'strings, numbers, booleans, bytes, bigints, dates, or Instant, PlainDate and Duration of Temporal';
  return invalid(`A tuple has ${element}; give ${wanted}.`);
}

function writeString(at: number, string: string): number {
  reserve(at, string.length + 2);
  scratch[at] = codes.string;
  for (let i = 0; i < string.length; i++) {
    const code = string.charCodeAt(i);
    scratch[at + 1 + i] = code;
    if (code > 0 && code < 0x80) continue;
    return writeTerminated(at, codes.string, utf8Bytes(string));
  }
  scratch[at + 1 + string.length] = 0;
  return at + 2 + string.length;
}

function writeTerminated(start: number, code: number, content: Uint8Array): number {
  reserve(start, 2 * content.length + 2);
  let at = scratch.writeUInt8(code, start);
  for (const byte of content) {
    scratch[at++] = byte;
    if (byte === 0) scratch[at++] = escaped;
  }
  return scratch.writeUInt8(0, at);
}

/** A negative integer has all bits of its length and magnitude inverted. */
function writeInteger(start: number, integer: bigint): number {
  const [sign, mask] = integer < 0n ? [-1, 0xff] : [1, 0];
  const hex = integer === 0n ? '' : (BigInt(sign) * integer).toString(16);
  const magnitude = Buffer.from(hex.length % 2 === 0 ? hex : `0${hex}`, 'hex');
  const { length } = magnitude;
  if (length > 0xff)
    throw invalid('A tuple has a bigint of more than 255 bytes; give a smaller one.');
  reserve(start, length + 2);
  let at = scratch.writeUInt8(codes.zero + sign * Math.min(length, longIntegerBytes), start);
  if (length >= longIntegerBytes) scratch[at++] = length ^ mask;
  for (const byte of magnitude) scratch[at++] = byte ^ mask;
  return at;
}

/** Makes doubles sort as bytes: inverts all bits of a negative one, and the sign of any other. */
function flipDouble(isNegative: boolean): void {
  if (!isNegative) double[0] = (double[0] as number) ^ 0x80;
  else for (let at = 0; at < double.length; at++) double[at] = ~(double[at] as number);
}

/** Of the latest tuple. An array that grows by `push` would get room for 17 elements. */
let expectedLength = 0;
/** The position after the element that was read last. */
let readEnd = 0;

/**
 * Takes bytes, or a string with a character for each byte. Throws for bytes that are no tuple; its
 * callers report that as LEVEL_DECODE_ERROR.
 */
export function decodeTuple(encoded: Buffer | string, nulls?: NullOrder): (KeyPart | null)[] {
  const text = typeof encoded === 'string' ? encoded : encoded.toString('latin1');
  const tuple = new Array<KeyPart | null>(expectedLength);
  let length = 0;
  for (let at = 0; at < text.length; at = readEnd) tuple[length++] = readElement(text, at, nulls);
  if (length < expectedLength) tuple.length = length;
  expectedLength = length;
  return tuple;
}

function readElement(text: string, at: number, nulls: NullOrder | undefined): KeyPart | null {
  const code = text.charCodeAt(at);
  if (code === codes.string || code === codes.bytes) return readTerminated(code, text, at + 1);
  if (code === codes.double || code === codes.date) {
    const number = doubleAt(text, at + 1);
    readEnd = at + 1 + doubleBytes;
    return code === codes.date ? new Date(number) : number;
  }
  if (Math.abs(code - codes.zero) <= longIntegerBytes) return readInteger(code, text, at + 1);
  if (code >= codes.instant && code <= codes.duration) return readTemporal(code, text, at + 1);
  readEnd = at + 1;
  if (code === codes.false || code === codes.true) return code === codes.true;
  if (nulls !== undefined && code === nullCodes[nulls]) return null;
  throw invalid(`The byte ${code} begins no element of a tuple.`);
}

function readTemporal(code: number, text: string, from: number): KeyPart {
  const order = readElement(text, from, undefined);
  if (typeof order !== 'bigint') throw invalid('A time in a tuple lacks its integer.');
  if (code === codes.instant) return new Temporal.Instant(order);
  const name = code === codes.duration ? 'Duration' : 'PlainDate';
  return temporalFrom(name, readElement(text, readEnd, undefined)) as KeyPart;
}

function readTerminated(code: number, text: string, from: number): string | Buffer {
  let isPlain = code === codes.string;
  let at = from;
  for (let byte = byteAt(text, at); ; byte = byteAt(text, ++at)) {
    if (byte > 0 && byte < 0x80) continue;
    if (byte === 0 && (at + 1 === text.length || text.charCodeAt(at + 1) !== escaped)) break;
    isPlain = false;
    if (byte === 0) at++;
  }
  readEnd = at + 1;
  const content = text.slice(from, at);
  if (isPlain) return content;
  const bytes = Buffer.from(content.replaceAll('\0\xff', '\0'), 'latin1');
  return code === codes.string ? bytes.toString() : bytes;
}

function readInteger(code: number, text: string, from: number): bigint {
  const mask = code < codes.zero ? 0xff : 0;
  let at = from;
  let left = Math.abs(code - codes.zero);
  if (left === longIntegerBytes) left = byteAt(text, at++) ^ mask;
  let magnitude = 0n;
  while (left-- > 0) magnitude = (magnitude << 8n) | BigInt(byteAt(text, at++) ^ mask);
  readEnd = at;
  return mask === 0 ? magnitude : -magnitude;
}

/** Undoes `flipDouble`. */
function doubleAt(text: string, at: number): number {
  const high = wordAt(text, at);
  const low = wordAt(text, at + 4);
  const isNegative = high >= 0;
  doubleView.setInt32(0, isNegative ? ~high : high & 0x7fff_ffff);
  doubleView.setInt32(4, isNegative ? ~low : low);
  const number = doubleView.getFloat64(0);
  // V8 stores a small integer in the array itself, and any other number in an object.
  return (number | 0) === number && number !== 0 ? number | 0 : number;
}

function wordAt(text: string, at: number): number {
  const low = (text.charCodeAt(at + 2) << 8) | byteAt(text, at + 3);
  return (text.charCodeAt(at) << 24) | (text.charCodeAt(at + 1) << 16) | low;
}

function byteAt(text: string, at: number): number {
  if (at >= text.length) throw invalid('The last element of a tuple is cut off.');
  return text.charCodeAt(at);
}
