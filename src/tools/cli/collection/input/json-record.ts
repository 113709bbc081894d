/** Parses a record from tagged JSON, or from MongoDB's Extended JSON of versions 1 and 2. */
import type { ExportedDefinition } from '../../../../modules/collection/index.js';
import { fromTagged, messageOf, toTagged, usageError } from '../../../../runtime/base/index.js';

type JsonObject = Readonly<Record<string, unknown>>;

/** A record, or else the first or last line of an export. */
export interface ParsedRecord {
  readonly record: JsonObject;
  readonly expiresMs: number | undefined;
  readonly definition: ExportedDefinition | undefined;
  readonly total: unknown;
}

const mongoTag =
  /^\$(?:oid|uuid|symbol|number(?:Int|Long|Double|Decimal)|binary|regex|regularExpression|timestamp|minKey|maxKey|code|dbPointer)$/;
/** Above the depth of any record with its tags, and far below that of the stack. */
const depthMax = 256;

/** Adds a sentence to `conversions` for each type that MongoDB has and JavaScript lacks. */
export function parseRecord(text: string, conversions = new Set<string>()): ParsedRecord {
  const json = parseExactly(text);
  if (!isObject(json)) throw usageError('a record is a JSON object, such as {"id": 7}');
  const { $collection, $records, $expiresMs, ...fields } = json;
  return {
    record: Object(fromTagged(retagged(fields, conversions, 0))),
    expiresMs: $expiresMs as number | undefined,
    definition: $collection as ExportedDefinition | undefined,
    total: $records,
  };
}

export function parseJson(text: string): unknown {
  return fromTagged(retagged(parseExactly(text), new Set(), 0));
}

function parseExactly(text: string): unknown {
  checkIntegers(text);
  try {
    return JSON.parse(text);
  } catch (error) {
    throw usageError(`that is no JSON (${messageOf(error)})`);
  }
}

/** `JSON.parse` rounds a long integer, and two ids could become one. */
function checkIntegers(text: string): void {
  if (!/\d{16}/.test(text)) return;
  const bare = text.replace(/\\./g, '').replace(/"[^"]*"/g, '');
  for (const [digits] of bare.matchAll(/(?<![\d.])\d{16,}(?![\d.eE])/g)) {
    if (String(Number(digits)) === digits) continue;
    const advice = `write it as {"$bigint": "${digits}"}, or run mongoexport --jsonFormat=canonical`;
    throw usageError(`${digits} is too long for a number; ${advice}`);
  }
}

function isObject(json: unknown): json is JsonObject {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

/** Replaces MongoDB's tags by those of Themis. An export of Themis escapes fields of those names. */
function retagged(json: unknown, conversions: Set<string>, depth: number): unknown {
  if (depth > depthMax) throw usageError('the JSON is nested too deeply');
  if (Array.isArray(json)) return json.map((one) => retagged(one, conversions, depth + 1));
  if (!isObject(json)) return json;
  const names = Object.keys(json);
  const tag = names.find((name) => mongoTag.test(name));
  const isWrapper = tag !== undefined && names.every((name) => name.startsWith('$'));
  if (isWrapper) return fromMongo(tag, json[tag], conversions);
  const fields = Object.fromEntries(
    names.map((name) => [name, retagged(json[name], conversions, depth + 1)]),
  );
  const { $date } = fields;
  return names.length === 1 && typeof $date === 'number'
    ? { $date: new Date($date).toJSON() }
    : fields;
}

function fromMongo(tag: string, content: unknown, conversions: Set<string>): unknown {
  if (tag === '$binary')
    return { $bytes: isObject(content) ? (content['base64'] ?? null) : content };
  if (['$oid', '$uuid', '$symbol', '$numberDecimal'].includes(tag) && typeof content === 'string') {
    conversions.add(`${tag} was read as a string`);
    return content;
  }
  const text = typeof content === 'object' ? '' : String(content);
  if (['$numberInt', '$numberLong'].includes(tag) && /^-?\d+$/.test(text)) {
    if (Number.isSafeInteger(Number(text))) return Number(text);
    conversions.add(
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
