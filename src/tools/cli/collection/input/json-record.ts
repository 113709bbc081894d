/** Parses a record from tagged JSON, or from MongoDB's Extended JSON of versions 1 and 2. */
import type { ExportedDefinition } from '../../../../modules/collection/index.ts';
import { fromTagged, isClassTag, toTagged, usageError } from '../../../../runtime/base/index.ts';
import { syntaxAdvice } from '../../backup/text-lines.ts';
import { belowMilliseconds } from './date-text.ts';
import { isShortest, isWhole, keepsDigits } from './number-digits.ts';

type JsonObject = Readonly<Record<string, unknown>>;
/** Null is a step into an array. */
type JsonPath = readonly (string | null)[];

/** A record, or else the first or last line of an export. */
export interface ParsedRecord {
  readonly record: JsonObject;
  readonly expiresMs: number | undefined;
  readonly definition: ExportedDefinition | undefined;
  readonly total: unknown;
}

/** The types that an import gives to fields, by their paths. */
interface StatedTypes {
  typeOf(field: string): string | undefined;
  has(type: 'string'): boolean;
  advice(field: string, ...choices: string[]): string;
}

/** For the numbers of JSON that have more digits than those of JavaScript. */
export interface LongNumbers {
  /** May refuse the number. */
  readonly onRounded: (path: string, digits: string) => void;
  /** The way out for an integer that is refused. */
  readonly advice: (path: string, digits: string) => string;
}

const noneKept: LongNumbers = {
  onRounded: (_, digits) => {
    if (!isShortest(digits))
      throw usageError(`${digits} is too long for a number; round it, or put it in quotes`);
  },
  advice: (_, digits) => `write it as {"$bigint": "${digits}"}`,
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
  /** Of an import. Unless it reads an export, a tag of Themis needs a flag, or a field's type. */
  readonly types?: StatedTypes;
  /** Such tags are plain fields. */
  readonly keepsTags?: boolean;
}

export function parseRecord(text: string, reading: RecordReading): ParsedRecord {
  const json = parsePlainJson(text, reading.long ?? noneKept, reading.types);
  if (!isObject(json)) throw usageError('a record is a JSON object, such as {"id": 7}');
  refuseRepeatedField(text);
  const { $expiresMs, ...fields } = json;
  const alone = Object.keys(json).length === 1 ? json : {};
  return {
    record: Object(fromTagged(retagged(fields, reading, []))),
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

/** Whether a bracket or a string has no end, so that the next lines may belong to this text. */
export function isLeftOpen(text: string): boolean {
  let [depth, isInString] = [0, false];
  for (const [token] of text.matchAll(/\\.|["{}[\]]/g)) {
    if (token === '"') isInString = !isInString;
    else if (!isInString && '{['.includes(token)) depth++;
    else if (!isInString && '}]'.includes(token) && depth > 0) depth--;
  }
  return isInString || depth > 0;
}

export function parseJson(text: string, reading: RecordReading = { isEscaped: false }): unknown {
  return fromTagged(retagged(parsePlainJson(text, noneKept), reading, []));
}

/** Knows no tags. Throws THEMIS_USAGE. */
export function parsePlainJson(text: string, long: LongNumbers, types?: StatedTypes): unknown {
  // A reviver is slow, and few texts need the spelling of a number.
  const needsSource = types?.has('string') || /\d[\d.]{15}|\de[+-]?\d{3}/i.test(text);
  let json: unknown;
  try {
    json = JSON.parse(text, needsSource ? rawIfNumber : undefined);
  } catch {
    throw usageError(`that is no JSON; ${syntaxAdvice}`);
  }
  return needsSource ? withNumbers(json, [], long, types) : json;
}

function rawIfNumber(_: string, value: unknown, { source = '' } = {}): unknown {
  return typeof value === 'number' ? JSON.rawJSON(source) : value;
}

function isHarmless(number: string): boolean {
  return isWhole(number) ? Number.isSafeInteger(Number(number)) : keepsDigits(number);
}

function fieldAt(path: JsonPath): string {
  if (path.length > depthMax) throw usageError('the JSON is nested too deeply');
  return path.filter((step) => step !== null).join('.');
}

/** Decides on each number that `rawIfNumber` has kept. */
function withNumbers(
  json: unknown,
  path: JsonPath,
  long: LongNumbers,
  types?: StatedTypes,
): unknown {
  if (typeof json !== 'object' || json === null) return json;
  const field = fieldAt(path);
  const inner = (value: unknown, step: string | null) =>
    withNumbers(value, [...path, step], long, types);
  if (Array.isArray(json)) return json.map((one) => inner(one, null));
  if (!JSON.isRawJSON(json))
    return Object.fromEntries(Object.entries(json).map(([name, one]) => [name, inner(one, name)]));
  const digits = json.rawJSON;
  const type = types?.typeOf(field);
  if (type === 'string') return digits;
  if (isHarmless(digits)) return Number(digits);
  if (type === 'bigint') return digits;
  // Two ids could become one. But JavaScript itself writes a large number with rounded digits.
  if (isWhole(digits) && !isShortest(digits))
    throw usageError(`${digits} is too long for a number; ${long.advice(field, digits)}`);
  if (!keepsDigits(digits)) long.onRounded(field, digits);
  return Number(digits);
}

function isObject(json: unknown): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

/** Replaces MongoDB's tags by those of Themis. An export of Themis escapes fields of those names. */
function retagged(json: unknown, reading: RecordReading, path: JsonPath, outer?: string): unknown {
  if (typeof json !== 'object' || json === null) return json;
  const { isEscaped, types, keepsTags, conversions } = reading;
  const field = fieldAt(path);
  // The type of a field holds for all values within it.
  const type = types?.typeOf(field) ?? outer;
  const inner = (value: unknown, step: string | null) =>
    retagged(value, reading, [...path, step], type);
  if (!isObject(json)) return (json as unknown[]).map((one) => inner(one, null));
  const names = Object.keys(json);
  const fields = (dollars: RegExp) =>
    Object.fromEntries(
      names.map((name) => [
        !isEscaped && dollars.test(name) ? `$${name}` : name,
        inner(json[name], name),
      ]),
    );
  if (type === 'jsonb') return fields(/^\$/);
  const tag = names.find((name) => mongoTag.test(name));
  const isWrapper = tag !== undefined && names.every((name) => name.startsWith('$'));
  if (isWrapper) return fromMongo(tag, json[tag], type === undefined ? conversions : undefined);
  const [only = ''] = names.length === 1 ? names : [];
  if (only === '$date') return fromDate(inner(json[only], only), field, types);
  if (isEscaped || types === undefined || type !== undefined) return fields(/^\$\$/);
  if (keepsTags || !isTag(only, json[only])) return fields(/^\$/);
  const advice =
    'add --tags fields to keep it as a field, or --tags types if Themis has printed it';
  throw usageError(`${field} has ${only}, which is a type only in an export; ${advice}`);
}

/** MongoDB's update `{"$set": {"a": 1}}` is none. */
function isTag(name: string, content: unknown): boolean {
  if (name === '$set' || name === '$map') return Array.isArray(content);
  if (isClassTag(name)) return typeof content === 'string' || Array.isArray(content);
  if (name === '$undefined') return content === true;
  return ['$bigint', '$bytes', '$number'].includes(name) && typeof content === 'string';
}

function fromDate(content: unknown, field: string, types?: StatedTypes): unknown {
  if (Number.isInteger(content)) return { $date: new Date(content as number).toJSON() };
  if (typeof content !== 'string' || !belowMilliseconds.test(content)) return { $date: content };
  if (['date', 'string'].includes(types?.typeOf(field) ?? '')) return content;
  const advice = types?.advice(field, 'string to keep it', 'date to cut it') ?? 'cut it';
  throw usageError(`${content} is finer than the milliseconds of a date; ${advice}`);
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
    `no value of a record matches this ${tag} of MongoDB's Extended JSON; convert its field, or give that the type jsonb to keep it as it is`,
  );
}
