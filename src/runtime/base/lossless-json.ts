/** JSON that refuses the values which `JSON.stringify` turns into `{}` or `null`. */
import { inspect, types } from 'node:util';
import { invalid } from './errors.ts';

/** Throws THEMIS_CONFIG_INVALID if `text`, the JSON of `data`, lacks content. `who` begins the message. */
export function checkLosslessJson(who: string, data: unknown, text: string): void {
  // The search is needed only where the text shows a trace of the loss.
  const lost = text.includes('{}') || text.includes('null') ? lostIn(data) : null;
  if (lost === null) return;
  const advice = types.isPromise(lost) ? 'Await it first.' : 'Convert it first.';
  throw invalid(`${who} would destroy ${inspect(lost, { depth: -1 }).slice(0, 60)}. ${advice}`);
}

/** The first value that JSON loses; null for none. */
function lostIn(data: unknown): object | number | null {
  if (typeof data === 'number') return Number.isFinite(data) ? null : data;
  if (typeof data !== 'object' || data === null) return null;
  const isPlain = Array.isArray(data) || Object.getPrototypeOf(data) === Object.prototype;
  if (!isPlain && isLostObject(data)) return data;
  if ('toJSON' in data) return null;
  for (const member of Array.isArray(data) ? data : Object.values(data)) {
    const lost = lostIn(member);
    if (lost !== null) return lost;
  }
  return null;
}

function isLostObject(data: object): boolean {
  if (types.isDate(data)) return Number.isNaN(data.getTime());
  if ('toJSON' in data) return false;
  if (types.isMap(data) || types.isSet(data)) return data.size > 0;
  if (isFileOrStream(data) || isIterator(data)) return true;
  return types.isPromise(data) || types.isAnyArrayBuffer(data) || types.isRegExp(data);
}

function isFileOrStream(data: object): boolean {
  const tag: unknown = Reflect.get(data, Symbol.toStringTag);
  return tag === 'Blob' || tag === 'File' || tag === 'ReadableStream' || '_readableState' in data;
}

function isIterator(data: object): boolean {
  const isIterable = Symbol.iterator in data || Symbol.asyncIterator in data;
  return isIterable && typeof Reflect.get(data, 'next') === 'function';
}
