/**
 * The encodings that have a name. They store the same bytes as abstract-level's, but refuse what
 * those would destroy. Every key and value passes an encoding, also that of a hook or of `seek`,
 * so no method needs a check of its own.
 */

import { types } from 'node:util';
import type { AbstractLevel } from 'abstract-level';
import {
  checkLosslessJson,
  conversionAdvice,
  copiedPart,
  invalid,
  isBytes,
  keyAbovePrefix,
  temporalClass,
  utf8Bytes,
} from '../../runtime/base/index.ts';
import { shown } from './call-options.ts';
import { decodeTuple, encodeTuple, tuplesFrom } from './tuple-keys.ts';

type EncodingLevel = AbstractLevel<Uint8Array, unknown, unknown>;

/** The encoded keys [low, high); null is no bound. */
export type EncodedSpan = readonly [low: Buffer, high: Buffer | null];

export interface BuiltInEncoding {
  /** abstract-level's name for the encoding over a store of Buffers. */
  readonly name: string;
  readonly format: 'buffer';
  /** Whether it stores a number, a boolean or an id as its string. */
  readonly storesText?: true;
  readonly encode: (data: unknown) => Buffer;
  readonly decode: (bytes: Buffer) => unknown;
  /** The keys that begin with a prefix. The bounds are new Buffers. */
  readonly spanOf: (prefix: unknown) => EncodedSpan;
}

/** Marks a bound that was computed from a prefix; every encoding passes it on unchanged. */
const encodedBound = Symbol('encodedBound');

/** Takes a bound of `spanOf`. */
export function asEncoded(bound: Buffer): Buffer {
  return Object.defineProperty(bound, encodedBound, { value: true });
}

function isEncoded(data: unknown): data is Buffer {
  return isBytes(data) && encodedBound in data;
}

/** The keys that begin with these bytes. */
export function spanFrom(low: Buffer): EncodedSpan {
  const high = keyAbovePrefix(low);
  return [low, high && copiedPart(high, 0, high.length)];
}

/** An encoding that stores bytes as they are, and anything else as the string that it stands for. */
function raw(
  name: string,
  decode: BuiltInEncoding['decode'],
  parse: (text: string) => Buffer = utf8Bytes,
): BuiltInEncoding {
  const encode = (data: unknown): Buffer => {
    if (typeof data === 'string') return parse(data);
    if (Buffer.isBuffer(data)) return data;
    if (ArrayBuffer.isView(data)) return Buffer.from(data.buffer, data.byteOffset, data.byteLength);
    if (types.isAnyArrayBuffer(data)) return Buffer.from(new Uint8Array(data));
    if (hasText(data)) return parse(String(data));
    throw noText(`The encoding ${name.split('+')[0]} would destroy`, data);
  };
  const spanOf = (prefix: unknown): EncodedSpan => {
    if (typeof prefix === 'string') return spanFrom(parse(prefix));
    if (!differsFromItsString(prefix)) return spanFrom(Buffer.from(encode(prefix)));
    throw invalid(
      `The prefix is ${shown(prefix)}, but the keys are strings, of which '10' begins with '1'. ` +
        "Give a string, or set keyEncoding to 'tuple'.",
    );
  };
  return { name, format: 'buffer', storesText: true, encode, decode, spanOf };
}

function noText(what: string, data: unknown): Error {
  const advice =
    data instanceof Date
      ? 'Give date.toISOString().'
      : (conversionAdvice(data) ??
        "Give a string or bytes, or set valueEncoding to 'json' (for a key: keyEncoding to " +
          "'tuple' or 'json'). A sublevel does not inherit the encodings of its parent.");
  return invalid(`${what} ${shown(data)}. ${advice}`);
}

/** Numbers, booleans and arrays sort, add and test differently from their strings. */
export function differsFromItsString(data: unknown): boolean {
  const type = typeof data;
  return type === 'number' || type === 'bigint' || type === 'boolean' || Array.isArray(data);
}

/** Whether `String` keeps the content: true for a number, and for an id or a URL with `toString`. */
function hasText(data: unknown): boolean {
  if (typeof data !== 'object') return ['number', 'bigint', 'boolean'].includes(typeof data);
  // abstract-level's test suite demands arrays of numbers.
  if (Array.isArray(data)) return data.every((element) => typeof element === 'number');
  if (data === null || types.isDate(data) || typeof data.toString !== 'function') return false;
  return !String(data).startsWith('[object ');
}

/** Node.js drops the characters that it cannot parse. */
function parsed(name: 'hex' | 'base64', isWhole: (bytes: Buffer, text: string) => boolean) {
  const parse = (text: string): Buffer => {
    const bytes = Buffer.from(text, name);
    if (isWhole(bytes, text)) return bytes;
    throw invalid(`The keyEncoding or valueEncoding is ${name}, which ${shown(text)} is not.`);
  };
  return raw(name, (bytes) => bytes.toString(name), parse);
}

function isWholeBase64(bytes: Buffer, text: string): boolean {
  const digits = text.replace(/[\s=]/g, '').replaceAll('+', '-').replaceAll('/', '_');
  return bytes.toString('base64url') === digits;
}

function encodeJson(data: unknown): Buffer {
  if (isEncoded(data)) return data;
  const text: string | undefined = JSON.stringify(data);
  if (text === undefined) throw invalid(`The encoding json would destroy ${shown(data)}.`);
  checkLosslessJson('The encoding json', data);
  return utf8Bytes(text);
}

function jsonStringsFrom(prefix: unknown): EncodedSpan {
  // Without the closing quote.
  if (typeof prefix === 'string') return spanFrom(encodeJson(prefix).subarray(0, -1));
  throw invalid("With json keys a prefix is a string; for arrays set keyEncoding to 'tuple'.");
}

const same = (bytes: Buffer): Buffer => bytes;
const utf8 = raw('utf8+buffer', (bytes) => bytes.toString());

const builtIn: ReadonlyMap<unknown, BuiltInEncoding> = new Map(
  Object.entries<BuiltInEncoding>({
    utf8,
    buffer: raw('buffer', same),
    view: raw('view+buffer', same),
    hex: parsed('hex', (bytes, text) => 2 * bytes.length === text.length),
    base64: parsed('base64', isWholeBase64),
    json: {
      name: 'json+buffer',
      format: 'buffer',
      encode: encodeJson,
      decode: (bytes) => parsedJson(bytes.toString()),
      spanOf: jsonStringsFrom,
    },
    tuple: {
      name: 'tuple',
      format: 'buffer',
      encode: (data) => (isEncoded(data) ? data : encodeTuple(data)),
      decode: decodeTuple,
      spanOf: (prefix) => tuplesFrom(prefix),
    },
  }),
);

const aliases: ReadonlyMap<unknown, string> = new Map([
  ['utf-8', 'utf8'],
  ['binary', 'buffer'],
]);

export interface LevelEncodings {
  readonly keyEncoding?: unknown;
  readonly valueEncoding?: unknown;
}

/** abstract-level finds a level's own encodings by name, so a custom encoding keeps its name. */
function customNames({ keyEncoding, valueEncoding }: LevelEncodings): unknown[] {
  return [keyEncoding, valueEncoding].map((encoding) => {
    const { name, type } = typeof encoding === 'object' ? Object(encoding) : Object();
    return String(name || type).split('+')[0];
  });
}

/** The options for the constructor of abstract-level. Call `addEncodings` after that constructor. */
export function withEncodings<T extends LevelEncodings>(options: T): T {
  const custom = customNames(options ?? {});
  const resolved = (given: unknown): unknown => {
    const name = aliases.get(given) ?? (given || 'utf8');
    return (custom.includes(name) ? undefined : builtIn.get(name)) ?? given;
  };
  const [keyEncoding, valueEncoding] = [options?.keyEncoding, options?.valueEncoding].map(resolved);
  return { ...options, keyEncoding, valueEncoding };
}

const origin = Symbol('builtInEncoding');

/** Makes the names of encodings in the calls of a level stand for the encodings of this file. */
export function addEncodings(level: object, options: LevelEncodings): void {
  const custom = customNames(options ?? {});
  // abstract-level registers an encoding under its name when it first gets the object.
  const register = (encoding: unknown) => (level as EncodingLevel).keyEncoding(encoding as 'utf8');
  for (const [name, encoding] of builtIn) {
    if (!custom.includes(name)) Reflect.set(register(encoding), origin, encoding);
  }
  for (const option of ['keyEncoding', 'valueEncoding'] as const) {
    const own = (level as EncodingLevel)[option]();
    if (own.name === strictUtf8.name) Reflect.set(own, origin, utf8);
  }
  for (const [alias, name] of aliases) {
    if (custom.includes(alias)) continue;
    const createBufferTranscoder = () => register(name);
    register({ name: alias, format: 'utf8', encode: same, decode: same, createBufferTranscoder });
  }
}

/** Undefined for an encoding of the application. */
export function builtInOf(encoding: object): BuiltInEncoding | undefined {
  return (encoding as { readonly [origin]?: BuiltInEncoding })[origin];
}

export function isSameEncoding(one: object, other: object): boolean {
  return (builtInOf(one) ?? one) === (builtInOf(other) ?? other);
}

/**
 * Throws THEMIS_CONFIG_INVALID for a value of a transaction that would come back as a string: the
 * next `value + 1` would append a digit. abstract-level's test suite forbids this check in `put`.
 */
export function checkKeepsType(encoding: object, value: unknown): void {
  if (!differsFromItsString(value) || builtInOf(encoding)?.storesText !== true) return;
  throw noText('A transaction or update would store a string in place of', value);
}

/**
 * Throws THEMIS_CONFIG_INVALID for an instant whose string would sort wrongly: `08:00:00.5Z` is
 * less than `08:00:00Z`. The strings of whole seconds are in order.
 */
export function checkKeyOrder(encoding: object, key: unknown): void {
  if (temporalClass(key) !== 'Instant' || builtInOf(encoding) === undefined) return;
  if (!String(key).includes('.')) return;
  throw invalid(
    `The key ${shown(key)} would not sort by time. Set keyEncoding to 'tuple', and give ` +
      '[instant]; or give instant.toString({ fractionalSecondDigits: 9 }).',
  );
}

/** Its own name keeps `utf8` free for a call that asks for it. */
const strictUtf8: BuiltInEncoding = {
  ...utf8,
  name: 'strict-utf8',
  encode: (data) => {
    if (typeof data === 'string' || ArrayBuffer.isView(data) || types.isAnyArrayBuffer(data))
      return utf8.encode(data);
    throw noText('A sublevel without an encoding would store a string in place of', data);
  },
};

/**
 * The options of a sublevel. If it names no encoding while its parent has one, the program may
 * expect it to inherit, so it gets a `utf8` that takes only strings and bytes.
 */
export function withStrictDefaults<T extends LevelEncodings>(parent: EncodingLevel, options: T): T {
  const own = { ...options };
  for (const option of ['keyEncoding', 'valueEncoding'] as const) {
    if (options[option] || parent[option]().commonName === 'utf8') continue;
    Object.assign(own, { [option]: strictUtf8 });
  }
  return own;
}

/** V8's error quotes the text, which may be a stored secret. */
function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw new SyntaxError('The text is not valid JSON');
  }
}
