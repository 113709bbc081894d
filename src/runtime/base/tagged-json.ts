/**
 * JSON for people and other programs that keeps the types of a record. An object with the single
 * member `$date`, `$bigint`, `$bytes` (base64), `$map`, `$set`, `$number` or `$undefined` stands
 * for such a value. Temporal's values and typed arrays have the names of their classes, such as
 * `$plainDate` and `$float32Array`. A field whose own name begins with `$` gets a second `$`.
 */
import { types } from 'node:util';
import { bufferOf, isBytes } from './bytes.ts';
import { invalid } from './errors.ts';
import { temporalClass, temporalClasses, temporalContent, temporalFrom } from './temporal.ts';
import { type TypedArrayClass, typedArrayClass, typedArrayClasses } from './typed-arrays.ts';

const tagOf = (name: string): string => `$${name.charAt(0).toLowerCase()}${name.slice(1)}`;

/** Each throws for invalid content. */
const classReaders = new Map<string, (content: unknown) => object>([
  ...temporalClasses.map((name) => [tagOf(name), temporalFrom.bind(null, name)] as const),
  ...typedArrayClasses.map((name) => [tagOf(name), typedArrayFrom.bind(null, name)] as const),
]);

/** Whether the name is the tag of a Temporal class or a typed array. */
export function isClassTag(name: string): boolean {
  return classReaders.has(name);
}

/** The argument for `JSON.stringify`. */
export function toTagged(value: unknown): unknown {
  if (value === undefined) return { $undefined: true };
  if (typeof value === 'bigint') return { $bigint: String(value) };
  if (typeof value === 'number') return Number.isFinite(value) ? value : { $number: String(value) };
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(toTagged);
  if (isBytes(value)) return { $bytes: bufferOf(value).toString('base64') };
  if (types.isDate(value)) return { $date: value.toISOString() };
  if (types.isMap(value)) return { $map: [...value].map(toTagged) };
  if (types.isSet(value)) return { $set: [...value].map(toTagged) };
  const [time, array] = [temporalClass(value), typedArrayClass(value)];
  if (time) return { [tagOf(time)]: temporalContent(value) };
  if (array) return { [tagOf(array)]: Array.from(value as Iterable<unknown>, toTagged) };
  const fields = Object.entries(value);
  return Object.fromEntries(
    fields.map(([name, one]) => [name.replace(/^\$/, '$$$$'), toTagged(one)]),
  );
}

/** Takes the result of `JSON.parse`. Throws THEMIS_CONFIG_INVALID for a malformed tag. */
export function fromTagged(json: unknown): unknown {
  if (typeof json !== 'object' || json === null) return json;
  if (Array.isArray(json)) return json.map(fromTagged);
  const fields = Object.entries(json);
  const [tag = '', content] = fields[0] ?? [];
  const isTag = isClassTag(tag) || /^\$(?:date|bigint|bytes|map|set|number|undefined)$/.test(tag);
  if (fields.length === 1 && isTag) return untagged(tag, content);
  return Object.fromEntries(
    fields.map(([name, one]) => [name.replace(/^\$\$/, '$'), fromTagged(one)]),
  );
}

/**
 * Null for a day that its month lacks, for a fraction of a millisecond, and without an offset: that
 * would depend on the machine.
 */
export function parseIsoDate(text: string): Date | null {
  const [, day, time, hours = '+00', minutes = '00'] =
    /^([+-]?\d+-\d\d-\d\d)(T[\d:]+(?:\.\d{1,3}0*)?)(?:Z|([+-]\d\d)(?::?(\d\d))?)$/.exec(text) ?? [];
  const date = new Date(`${day}${time}${hours}:${minutes}`);
  if (day === undefined || Number.isNaN(date.getTime())) return null;
  // V8 takes February 30 for a day in March.
  return new Date(`${day}T00:00Z`).getUTCDate() === Number(day.slice(-2)) ? date : null;
}

function untagged(tag: string, content: unknown): unknown {
  const text = typeof content === 'string' ? content : null;
  const isPair = (entry: unknown) => Array.isArray(entry) && entry.length === 2;
  if (tag === '$undefined') return undefined;
  if (tag === '$bigint' && /^-?\d+$/.test(text ?? '')) return BigInt(String(text));
  if (tag === '$number' && String(Number(text)) === text) return Number(text);
  const date = tag === '$date' ? parseIsoDate(text ?? '') : null;
  if (date !== null) return date;
  if (tag === '$bytes' && Buffer.from(text ?? '', 'base64').toString('base64') === text) {
    return Buffer.from(text, 'base64');
  }
  if (tag === '$set' && Array.isArray(content)) return new Set(content.map(fromTagged));
  if (tag === '$map' && Array.isArray(content) && content.every(isPair)) {
    return new Map(content.map(([key, value]) => [fromTagged(key), fromTagged(value)]));
  }
  const refusal = () => invalid(`${JSON.stringify(content).slice(0, 40)} is no valid ${tag}.`);
  const read = classReaders.get(tag);
  if (read === undefined) throw refusal();
  try {
    return read(content);
  } catch {
    throw refusal();
  }
}

/** A float may be rounded, while an integer must fit. */
function typedArrayFrom(name: TypedArrayClass, content: unknown): object {
  const elements = (content as unknown[]).map(fromTagged);
  const array: ArrayLike<unknown> = Reflect.construct(globalThis[name], [elements]);
  const isKept = (one: unknown, at: number) =>
    name.startsWith('Float') ? typeof one === 'number' : one === array[at];
  if (elements.every(isKept)) return array;
  throw new RangeError('An element does not fit');
}
