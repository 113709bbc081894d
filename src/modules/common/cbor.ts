/**
 * Values as CBOR (RFC 8949), written by cbor-x without its own extensions. Dates have tag 1, large
 * bigints 2 and 3, sets 258 and maps 259, and typed arrays those of RFC 8746. A value of Temporal
 * is tag 27 with its class and its content, as in ['Instant', '2030-01-01T00:00:00Z'].
 *
 * cbor-x would change some values in silence, so `storable` refuses or converts those first.
 */
import { types } from 'node:util';
import { Tag } from 'cbor-x/decode';
import { addExtension, Encoder } from 'cbor-x/encode';
import { shown } from '../../api/level/index.ts';
import {
  bufferOf,
  isBytes,
  type TemporalClass,
  ThemisError,
  temporalClass,
  temporalContent,
  temporalFrom,
  typedArrayClass,
  typedArrayClasses,
  typedArrayTags,
} from '../../runtime/base/index.ts';

/** Also ends a cycle. */
const depthMax = 64;
const byteOrderMark = '\ufeff';

const cbor = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

/** cbor-x drops the byte order mark of a long string, so this tag (WTF-8) carries its bytes. */
const markedStringTag = 273;
const temporalTag = 27;

/** The types of cbor-x demand an encoder, too. */
function addDecoder<Content>(tag: number, decode: (content: Content) => unknown): void {
  addExtension({ tag, decode } as never);
}

addDecoder(markedStringTag, (bytes: Uint8Array) => bufferOf(bytes).toString());
addDecoder(temporalTag, ([name, content]: [TemporalClass, unknown]) => temporalFrom(name, content));
// cbor-x would return a view of its input, whose `buffer` has other bytes, too.
for (const name of typedArrayClasses) {
  const Class: new (buffer: ArrayBuffer) => object = globalThis[name];
  addDecoder(typedArrayTags[name], (bytes: Uint8Array) => new Class(new Uint8Array(bytes).buffer));
}

/** An encoding for sublevels. Decoded bytes are Buffers that share the memory of the input. */
export const cborEncoding = {
  name: 'cbor',
  format: 'buffer',
  encode: (value: unknown): Buffer => bufferOf(cbor.encode(storable(value))),
  decode: (bytes: Uint8Array): unknown => cbor.decode(bytes),
} as const;

/**
 * A copy of a value for cbor-x, with the classes of this realm. Throws THEMIS_RECORD_INVALID,
 * which names the field.
 */
function storable(value: unknown, path: PropertyKey[] = []): unknown {
  if (typeof value === 'string') {
    if (!value.isWellFormed()) throw unstorable(path, 'has half a surrogate pair');
    if (!value.startsWith(byteOrderMark)) return value;
    return new Tag(plainBytes(Buffer.from(value)), markedStringTag);
  }
  if (typeof value === 'function' || typeof value === 'symbol') throw noData(path, value);
  if (typeof value !== 'object' || value === null) return value;
  if (path.length > depthMax) throw unstorable(path.slice(0, 3), 'has a cycle, or is too deep');
  if (Array.isArray(value)) return Array.from(value, (one, at) => member(one, path, at));
  if (hasFields(value)) return fields(value, path);
  if (isBytes(value)) return plainBytes(value);
  if (types.isSet(value)) return new Set(storable([...value], path) as unknown[]);
  if (types.isMap(value)) return new Map(storable([...value], path) as [unknown, unknown][]);
  // CBOR has seconds as a double, which is exact up to the year 70,000.
  const ms = types.isDate(value) ? value.getTime() : Number.NaN;
  if (Math.round((ms / 1000) * 1000) === ms) return new Date(ms);
  if (types.isAnyArrayBuffer(value)) return new Uint8Array(value);
  const [time, array] = [temporalClass(value), typedArrayClass(value)];
  if (time) return new Tag([time, temporalContent(value)], temporalTag);
  if (array) return new Tag(plainBytes(value as ArrayBufferView), typedArrayTags[array]);
  throw noData(path, value);
}

function plainBytes({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** True for a plain object of any realm. */
export function hasFields(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  const prototype = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

function member(value: unknown, path: PropertyKey[], name: PropertyKey): unknown {
  path.push(name);
  const copy = storable(value, path);
  path.pop();
  return copy;
}

function fields(object: Readonly<Record<string, unknown>>, path: PropertyKey[]): object {
  const copy: Record<string, unknown> = {};
  for (const name of Object.keys(object)) {
    if (name === '__proto__' || name.startsWith(byteOrderMark) || !name.isWellFormed()) {
      throw unstorable(path, `has a field named ${JSON.stringify(name)}; use a Map for such names`);
    }
    copy[name] = member(object[name], path, name);
  }
  return copy;
}

function noData(path: readonly PropertyKey[], value: unknown): ThemisError {
  const wanted =
    'plain objects, arrays, primitives, valid dates, values of Temporal, typed arrays, maps and sets';
  return unstorable(path, `is ${shown(value)}; give ${wanted}`);
}

function unstorable(path: readonly PropertyKey[], why: string): ThemisError {
  const [field] = path;
  const what = field === undefined ? 'The value' : `The field ${path.join('.')}`;
  const hints = field === undefined ? {} : { fields: [String(field)] };
  return new ThemisError('THEMIS_RECORD_INVALID', `${what} ${why}.`, undefined, hints);
}
