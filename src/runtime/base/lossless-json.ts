/**
 * JSON that refuses the values which `JSON.stringify` would empty or change. An object needs
 * `toJSON`, or its data must lie in its own fields.
 */
import { types } from 'node:util';
import { invalid } from './errors.ts';

/** Takes data without cycles. Throws THEMIS_CONFIG_INVALID, whose message `who` begins. */
export function checkLosslessJson(who: string, data: unknown): void {
  const lost = lostIn(data);
  if (lost === null) return;
  const name = typeof lost === 'number' ? lost : `this ${lost.constructor?.name ?? 'object'}`;
  throw invalid(`${who} would destroy ${name}. ${adviceFor(lost)}`);
}

/** Null if JSON keeps the data as it is. */
export function conversionAdvice(data: unknown): string | null {
  // A plain object may have a cycle, and `json` advises on its members.
  return typeof data === 'object' && data !== null && isLost(data) ? adviceFor(data) : null;
}

function adviceFor(lost: object | number): string {
  if (typeof lost === 'number' || types.isDate(lost)) return 'Give a valid one, or null.';
  if (types.isPromise(lost)) return 'Await it first.';
  if (ArrayBuffer.isView(lost) || types.isAnyArrayBuffer(lost))
    return "Give an array of numbers, or store it in a collection or with the encoding 'buffer'.";
  if (Symbol.asyncIterator in lost) return 'Give it to putStream.';
  if ('stream' in lost) return 'Give its stream() to putStream.';
  if (Symbol.iterator in lost) return 'Give Array.from of it.';
  return 'Copy its content into a plain object.';
}

/** The first value that JSON loses; null for none. */
function lostIn(data: unknown): object | number | null {
  if (typeof data === 'number') return Number.isFinite(data) ? null : data;
  if (typeof data !== 'object' || data === null) return null;
  if (isLost(data)) return data;
  if (hasToJson(data)) return lostByToJson(data);
  for (const member of Array.isArray(data) ? data : Object.values(data)) {
    const lost = typeof member === 'string' ? null : lostIn(member);
    if (lost !== null) return lost;
  }
  return null;
}

/** Dates and Buffers are common, and lose nothing. JSON asks the result for no further `toJSON`. */
function lostByToJson(data: { toJSON(key: string): unknown }): object | number | null {
  if (types.isDate(data) || ArrayBuffer.isView(data)) return null;
  const content = data.toJSON('');
  return content instanceof Object && hasToJson(content) ? null : lostIn(content);
}

function hasToJson(data: object): data is { toJSON(key: string): unknown } {
  return typeof (data as { toJSON?: unknown }).toJSON === 'function';
}

/** Whether the object has content beside its own fields, and no `toJSON` for it. */
function isLost(data: object): boolean {
  if (Array.isArray(data) || Object.getPrototypeOf(data) === Object.prototype) return false;
  if (types.isDate(data)) return Number.isNaN(data.getTime());
  if (hasToJson(data) || types.isBoxedPrimitive(data)) return false;
  // `Object.keys` would list every element of a typed array.
  if (ArrayBuffer.isView(data)) return true;
  if (types.isMap(data) || types.isSet(data)) return data.size > 0;
  const fields = Object.keys(data);
  if (Error.isError(data)) return !fields.includes('message');
  const isIterable = Symbol.iterator in data || Symbol.asyncIterator in data;
  // A stream or an iterator has its content only when it is read.
  if (isIterable && ('pipe' in data || typeof Reflect.get(data, 'next') === 'function'))
    return true;
  // The platform's classes have a tag, and keep their state in internal slots.
  const tag = Object.prototype.toString.call(data).slice('[object '.length, -1);
  if (fields.length > 0) return tag !== 'Object' && tag in globalThis;
  return tag !== 'Object' || isIterable || String(data.constructor).includes('this.#');
}
