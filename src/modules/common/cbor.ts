/**
 * Values as CBOR (RFC 8949), written by cbor-x without its own extensions. Dates have tag 1, large
 * bigints 2 and 3, sets 258 and maps 259. cbor-x would change some values in silence, so `storable`
 * refuses or converts those first.
 */
import { types } from 'node:util';
import { addExtension, Encoder } from 'cbor-x/encode';
import { shown } from '../../api/level/index.ts';
import { bufferOf, isBytes, ThemisError } from '../../runtime/base/index.ts';

/** Also ends a cycle. */
const depthMax = 64;
const byteOrderMark = '\ufeff';

const cbor = new Encoder({ useRecords: false, variableMapSize: true, tagUint8Array: false });

/** cbor-x drops the byte order mark of a long string, so tag 273 (WTF-8) carries its bytes. */
class MarkedString {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

addExtension({
  Class: MarkedString,
  tag: 273,
  encode: ({ text }: MarkedString, encode) => encode(new Uint8Array(Buffer.from(text))),
  decode: (bytes: Uint8Array) => bufferOf(bytes).toString() as never,
});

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
    return value.startsWith(byteOrderMark) ? new MarkedString(value) : value;
  }
  if (typeof value === 'function' || typeof value === 'symbol') throw noData(path, value);
  if (typeof value !== 'object' || value === null) return value;
  if (path.length > depthMax) throw unstorable(path.slice(0, 3), 'has a cycle, or is too deep');
  if (Array.isArray(value)) return Array.from(value, (one, at) => member(one, path, at));
  if (hasFields(value)) return fields(value, path);
  if (isBytes(value)) return new Uint8Array(value.buffer, value.byteOffset, value.length);
  if (types.isSet(value)) return new Set(storable([...value], path) as unknown[]);
  if (types.isMap(value)) return new Map(storable([...value], path) as [unknown, unknown][]);
  // CBOR has seconds as a double, which is exact up to the year 70,000.
  const ms = types.isDate(value) ? value.getTime() : Number.NaN;
  if (Math.round((ms / 1000) * 1000) === ms) return new Date(ms);
  throw noData(path, value);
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
  const wanted = 'plain objects, arrays, primitives, valid dates, bytes, maps and sets';
  return unstorable(path, `is ${shown(value)}; give ${wanted}`);
}

function unstorable(path: readonly PropertyKey[], why: string): ThemisError {
  const [field] = path;
  const what = field === undefined ? 'The value' : `The field ${path.join('.')}`;
  const hints = field === undefined ? {} : { fields: [String(field)] };
  return new ThemisError('THEMIS_RECORD_INVALID', `${what} ${why}.`, undefined, hints);
}
