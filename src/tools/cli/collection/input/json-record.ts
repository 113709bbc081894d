/** Parses a record from tagged JSON, or from MongoDB's Extended JSON of versions 1 and 2. */
import type { ExportedDefinition } from '../../../../modules/collection/index.js';
import { fromTagged, messageOf, toTagged, usageError } from '../../../../runtime/base/index.js';
import { isShortest, isWhole, keepsDigits } from './number-digits.js';

type JsonObject = Readonly<Record<string, unknown>>;

/** A record, or else the first or last line of an export. */
export interface ParsedRecord {
  readonly record: JsonObject;
  readonly expiresMs: number | undefined;
  readonly definition: ExportedDefinition | undefined;
  readonly total: unknown;
}

/** For the numbers of JSON that have more digits than those of JavaScript. */
export interface LongNumbers {
  /** Whether the field at a path takes them as strings. */
  readonly isKept: (path: string) => boolean;
  /** May refuse the number. */
  readonly onRounded: (path: string, digits: string) => void;
  /** The way out for an integer that is refused. */
  readonly advice: (digits: string) => string;
}

export function longIntegerAdvice(digits: string): string {
  return `write it as {"$bigint": "${digits}"}, or give a field of the record the type bigint with --types`;
}

const noneKept: LongNumbers = {
  isKept: () => false,
  onRounded: (_, digits) => {
    if (!isShortest(digits))
      throw usageError(`${digits} is too long for a number; round it, or put it in quotes`);
  },
  advice: longIntegerAdvice,
};
const mongoTag =
  /^\$(?:oid|uuid|symbol|number(?:Int|Long|Double|Decimal)|binary|regex|regularExpression|timestamp|minKey|maxKey|code|dbPointer)$/;
/** Above the depth of any record with its tags, and far below that of the stack. */
export const depthMax = 256;

export interface RecordReading {
  /** Only what Themis has printed has a further `$` before each name that begins with one. */
  readonly isEscaped: boolean;
  /** Gets a sentence for each type that MongoDB has and JavaScript lacks. */
  readonly conversions?: Set<string>;
  readonly long?: LongNumbers;
}

export function parseRecord(text: string, reading: RecordReading): ParsedRecord {
  const json = parsePlainJson(text, reading.long ?? noneKept);
  if (!isObject(json)) throw usageError('a record is a JSON object, such as {"id": 7}');
  refuseRepeatedField(text);
  const { $expiresMs, ...fields } = json;
  const alone = Object.keys(json).length === 1 ? json : {};
  return {
    record: Object(fromTagged(retagged(fields, reading, 0))),
    expiresMs: $expiresMs as number | undefined,
    definition: alone['$collection'] as ExportedDefinition | undefined,
    total: reading.isEscaped ? alone['$records'] : undefined,
  };
}

/** `JSON.parse` keeps the last value, and a join in SQL repeats names. Takes a valid object. */
function refuseRepeatedField(text: string): void {
  const names = new Set<string>();
  let [depth, stringAt, stringEnd] = [0, -1, 0];
  for (const { 0: token, index } of text.matchAll(/\\.|["{}:]/g)) {
    if (stringAt >= stringEnd) {
      if (token === '"') stringEnd = index + 1;
    } else if (token === '"') stringAt = index;
    else if (token !== ':') depth += token === '{' ? 1 : -1;
    else if (depth === 1) {
      const name = text.slice(stringAt, stringEnd);
      if (names.has(name)) throw usageError(`the field ${name} stands twice; rename one of them`);
      names.add(name);
    }
  }
}

export function parseJson(text: string, reading: RecordReading = { isEscaped: false }): unknown {
  return fromTagged(retagged(parsePlainJson(text, noneKept), reading, 0));
}

/** Knows no tags. Throws THEMIS_USAGE. */
export function parsePlainJson(text: string, long: LongNumbers): unknown {
  // A reviver is slow, and few texts have such a number.
  const mayRound = /\d[\d.]{15}|\de[+-]?\d{3}/i.test(text);
  let json: unknown;
  try {
    json = JSON.parse(text, mayRound ? keptIfLong : undefined);
  } catch (error) {
    throw usageError(`that is no JSON (${messageOf(error)})`);
  }
  return mayRound ? withLongNumbers(json, [], long) : json;
}

function keptIfLong(_: string, value: unknown, { source = '' } = {}): unknown {
  return typeof value === 'number' && !isHarmless(source) ? JSON.rawJSON(source) : value;
}

function isHarmless(number: string): boolean {
  return isWhole(number) ? Number.isSafeInteger(Number(number)) : keepsDigits(number);
}

/** Decides on each number that `keptIfLong` has kept. Null in `path` is an array. */
function withLongNumbers(
  json: unknown,
  path: readonly (string | null)[],
  long: LongNumbers,
): unknown {
  if (path.length > depthMax) throw usageError('the JSON is nested too deeply');
  const inner = (value: unknown, step: string | null) =>
    withLongNumbers(value, [...path, step], long);
  if (Array.isArray(json)) return json.map((one) => inner(one, null));
  if (!isObject(json)) return json;
  if (!JSON.isRawJSON(json))
    return Object.fromEntries(Object.entries(json).map(([name, one]) => [name, inner(one, name)]));
  const digits = json.rawJSON;
  const field = path.filter((step) => step !== null).join('.');
  if (long.isKept(field)) return digits;
  // Two ids could become one. But JavaScript itself writes a large number with rounded digits.
  if (isWhole(digits) && !isShortest(digits))
    throw usageError(`${digits} is too long for a number; ${long.advice(digits)}`);
  if (!keepsDigits(digits)) long.onRounded(field, digits);
  return Number(digits);
}

function isObject(json: unknown): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

/** Replaces MongoDB's tags by those of Themis. An export of Themis escapes fields of those names. */
function retagged(json: unknown, reading: RecordReading, depth: number): unknown {
  if (depth > depthMax) throw usageError('the JSON is nested too deeply');
  if (Array.isArray(json)) return json.map((one) => retagged(one, reading, depth + 1));
  if (!isObject(json)) return json;
  const names = Object.keys(json);
  const tag = names.find((name) => mongoTag.test(name));
  const isWrapper = tag !== undefined && names.every((name) => name.startsWith('$'));
  if (isWrapper) return fromMongo(tag, json[tag], reading.conversions);
  const escaped = (name: string) =>
    reading.isEscaped || !name.startsWith('$$') ? name : `$${name}`;
  const fields = Object.fromEntries(
    names.map((name) => [escaped(name), retagged(json[name], reading, depth + 1)]),
  );
  const { $date } = fields;
  return names.length === 1 && typeof $date === 'number'
    ? { $date: new Date($date).toJSON() }
    : fields;
}

function fromMongo(tag: string, content: unknown, conversions?: Set<string>): unknown {
  if (tag === '$binary')
    return { $bytes: isObject(content) ? (content['base64'] ?? null) : content };
  if (['$oid', '$uuid', '$symbol', '$numberDecimal'].includes(tag) && typeof content === 'string') {
    conversions?.add(`${tag} was read as a string`);
    return content;
  }
  const text = typeof content === 'object' ? '' : String(content);
  if (['$numberInt', '$numberLong'].includes(tag) && /^-?\d+$/.test(text)) {
    if (Number.isSafeInteger(Number(text))) return Number(text);
    conversions?.add(
      `${tag} was read as a bigint beyond 2^53, else as a number; --types unifies that`,
    );
    return { $bigint: text };
  }
  if (
    tag === '$numberDouble' &&
    /^(?:NaN|-?Infinity|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?)$/.test(text)
  ) {
    return toTagged(Number(text));
  }
  throw usageError(
    `no value of a record matches this ${tag} of MongoDB's Extended JSON; convert the field, or leave it out`,
  );
}
