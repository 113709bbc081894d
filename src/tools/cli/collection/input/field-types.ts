/** Converts text to the types that the user names. It refuses a text that has two readings. */
import { isDeepStrictEqual } from 'node:util';
import { keyPartTypes, partType } from '../../../../api/level/index.ts';
import { mapElements, mapField } from '../../../../modules/collection/index.ts';
import { fromTagged, isThemisError, usageError } from '../../../../runtime/base/index.ts';
import type { Settings } from '../../common/settings.ts';
import type { CsvDialect } from './csv-rows.ts';
import { checkedZone, type DateStyle, parseDate } from './date-text.ts';
import { parseJson, parsePlainJson } from './json-record.ts';
import { isNullWord, nullAdvice } from './null-words.ts';
import { isWhole, keepsDigits } from './number-digits.ts';

export type ImportedFields = Readonly<Record<string, unknown>>;

/** Receives what the user may have meant otherwise. The text has no value of a record. */
export type Doubt = (text: string) => void;

interface TextSource {
  /** Null unless the text is a cell of CSV. */
  readonly dialect: CsvDialect | null;
  readonly doubt: Doubt;
  /** The words of `--null`. */
  readonly nulls?: readonly string[] | null;
}

const fieldTypes = [...keyPartTypes, 'base64', 'json', 'jsonb'] as const;

type FieldType = (typeof fieldTypes)[number];

interface TextStyle extends DateStyle {
  readonly decimal: string | null;
}

const plainStyle: TextStyle = { decimal: null, order: null, zone: null };
const plainSource: TextSource = { dialect: null, doubt: () => {} };

export class FieldTypes {
  /** The named fields that no record has had so far. */
  readonly unseen: Set<string>;
  readonly #types: ReadonlyMap<string, FieldType>;
  readonly #style: TextStyle;

  /** Throws THEMIS_USAGE. */
  static of(settings: Settings): FieldTypes {
    const types = settings.list('types').map((word) => {
      const type = fieldTypes.find((one) => word.endsWith(`:${one}`));
      if (type !== undefined) return [word.slice(0, word.lastIndexOf(':')), type] as const;
      throw usageError(
        `--types has ${word}; give field:type, with one of ${fieldTypes.join(', ')}`,
      );
    });
    const decimal = settings.text('decimal');
    const order = settings.text('dateOrder');
    const zone = settings.text('timeZone');
    // The flags for a dump have --decimal point, whichever columns its table has.
    if (types.length === 0 && (decimal === 'comma' || (order ?? zone) !== null)) {
      throw usageError(
        '--decimal, --date-order and --time-zone apply to the fields of --types; name some',
      );
    }
    return new FieldTypes(new Map(types), {
      decimal,
      order,
      zone: zone === null ? null : checkedZone(zone),
    });
  }

  constructor(types: ReadonlyMap<string, FieldType> = new Map(), style = plainStyle) {
    this.unseen = new Set(types.keys());
    this.#types = types;
    this.#style = style;
  }

  get hasDecimalComma(): boolean {
    return this.#style.decimal === 'comma';
  }

  typeOf(field: string): FieldType | undefined {
    return this.#types.get(field);
  }

  has(type: FieldType): boolean {
    return this.#types.values().some((one) => one === type);
  }

  /** `choices` are types for the field, each perhaps with its effect. */
  advice(field: string, ...choices: string[]): string {
    const words = choices.map((choice) => `${field}:${choice}`).join(', or ');
    const given = this.#types.get(field);
    return given ? `replace ${field}:${given} by ${words}` : `add to --types ${words}`;
  }

  /** Throws THEMIS_USAGE. */
  applyTo(given: ImportedFields, source: TextSource): ImportedFields {
    let record = given;
    for (const [field, type] of this.#types) {
      const converted = (value: unknown) => this.convert(field, type, value, source);
      record = mapField(record, field, (value) => {
        this.unseen.delete(field);
        return isJson(type) ? converted(value) : mapElements(value, converted);
      });
    }
    return record;
  }

  /** An empty text is null, except as a string or base64. Throws THEMIS_USAGE. */
  convert(
    field: string,
    type: FieldType,
    value: unknown,
    { dialect, doubt, nulls } = plainSource,
  ): unknown {
    if (value === null || value === undefined || hasType(value, type)) return value;
    if (typeof value === 'object') throw usageError(`${field} cannot be converted to a ${type}`);
    const text = String(value).trim();
    try {
      if (text === '' && !isTextType(type)) return null;
      // A number of JSON has a decimal point, whichever the strings have.
      const style = typeof value === 'string' ? this.#style : plainStyle;
      return parseAs(type, text, style, { dialect, doubt: (what) => doubt(`${field} ${what}`) });
    } catch (error) {
      if (!isThemisError(error)) throw error;
      // MySQL writes a date of zeros for none.
      const mayBeNull = dialect !== null && (/^0000-00-00/.test(text) || isNullWord(text));
      const advice = mayBeNull ? nullAdvice(text, nulls) : error.message;
      throw usageError(`${field} is ${JSON.stringify(text.slice(0, 60))}: ${advice}`);
    }
  }
}

/** Whether the empty text and `NULL` are values of the type. */
export function isTextType(type: FieldType): boolean {
  return type === 'string' || type === 'base64';
}

function isJson(type: FieldType): boolean {
  return type === 'json' || type === 'jsonb';
}

function hasType(value: unknown, type: FieldType): boolean {
  if (isJson(type)) return typeof value !== 'string';
  return partType(value) === (type === 'base64' ? 'bytes' : type);
}

function parseAs(type: FieldType, text: string, style: TextStyle, source: TextSource): unknown {
  const delimiter = source.dialect?.delimiter ?? ',';
  switch (type) {
    case 'string':
      return text;
    case 'number':
      if (/^[+-]?inf(?:inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
      if (text === 'NaN') return Number.NaN;
      return parseNumber(plainNumber(text, style.decimal, delimiter), source.doubt);
    case 'bigint': {
      const digits = plainNumber(text, style.decimal, delimiter);
      if (isWhole(digits)) return BigInt(digits);
      throw usageError('give a whole number with all of its digits');
    }
    case 'boolean':
      if (/^(?:true|t|yes|1)$/i.test(text)) return true;
      if (/^(?:false|f|no|0)$/i.test(text)) return false;
      throw usageError('give true or false, t or f, yes or no, 1 or 0');
    case 'date':
      return parseDate(text, style, source.doubt);
    case 'instant':
    case 'plainDate':
    case 'duration':
      // Temporal would drop the time.
      if (type === 'plainDate' && text.includes(':'))
        throw usageError('give a date without a time');
      return fromTagged({ [`$${type}`]: text });
    case 'bytes':
      return parseBytes(text, source);
    case 'base64':
      return parseBase64(text);
    case 'json':
    case 'jsonb':
      return parseJsonCell(type, text, source.doubt);
  }
}

/** A whole number beyond 2^53 may be an id, whose neighbours would become equal. */
function parseNumber(text: string, doubt: Doubt): number {
  const number = Number(text);
  const isInRange = number !== 0 && Math.abs(number) <= Number.MAX_SAFE_INTEGER;
  if (isWhole(text) && !Number.isSafeInteger(number))
    throw usageError('a number would lose digits; use the type bigint or string');
  if (keepsDigits(text)) return number;
  if (!isInRange) throw usageError('a number would lose digits; use the type string');
  doubt('was rounded to the digits of a number; the type string keeps them all');
  return number;
}

/** PostgreSQL writes `\x`, and MySQL `0x` or else the raw bytes, which may look like base64. */
function parseBytes(text: string, { dialect, doubt }: TextSource): Buffer {
  const isDump = dialect?.quoting === 'backslash';
  const isHex = /^[\\0]x[\da-f]*$/i.test(text) && text.length % 2 === 0;
  if (text === '0x')
    doubt('has 0x, which was read as no bytes; MySQL may write null so, but not with TO_BASE64');
  if (isHex && (isDump || text.startsWith('\\'))) return Buffer.from(text.slice(2), 'hex');
  if (isDump) throw usageError('dump it with mysql --binary-as-hex, or give the type base64');
  if (isHex) throw usageError("write \\x for its 0x, or add --quoting backslash for MySQL's dump");
  if (/^[\da-f]{8,}$/i.test(text))
    throw usageError('if it is hexadecimal, write \\x before it; else give the type base64');
  const bytes = parseBase64(text);
  if (/^[\da-f]+$/i.test(text))
    doubt('was read as base64; if it is hexadecimal, write \\x and the digits');
  return bytes;
}

/** Databases break its lines. */
function parseBase64(wrapped: string): Buffer {
  const text = wrapped.replace(/\r?\n/g, '');
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') === text) return bytes;
  throw usageError('that is no base64');
}

function parseJsonCell(type: 'json' | 'jsonb', text: string, doubt: Doubt): unknown {
  let isRounded = false;
  const long = {
    onRounded: () => {
      isRounded = true;
    },
    advice: () => 'put it in quotes, or give the type string to keep the JSON as text',
  };
  const plain = parsePlainJson(text, long);
  if (isRounded) doubt('has a number that was rounded; the type string keeps all digits');
  if (type === 'jsonb') return plain;
  const advice = 'if its names with $ are plain fields, give the type jsonb';
  try {
    const value = parseJson(text);
    if (!isDeepStrictEqual(value, plain)) doubt(`was read as Extended JSON; ${advice}`);
    return value;
  } catch (error) {
    throw isThemisError(error) ? usageError(`${error.message}; ${advice}`) : error;
  }
}

/** The number as JavaScript writes it. Only a known decimal mark allows groups of thousands. */
function plainNumber(given: string, decimal: string | null, delimiter: string): string {
  let text = given.replace(/^\u2212/, '-');
  if (decimal === 'comma') text = text.replace(/[.,]/g, (mark) => (mark === ',' ? '.' : ','));
  const isGrouped = /^[+-]?[1-9]\d{0,2}(?:[,'’\s]\d{3})+(?:\.\d+)?$/.test(text);
  if (decimal !== null && isGrouped) text = text.replace(/[,'’\s]/g, '');
  // Countries with a decimal comma save with other delimiters, and 1.234 is a whole number there.
  const isAmbiguous =
    decimal === null && delimiter !== ',' && /^[+-]?[1-9]\d{0,2}\.\d{3}$/.test(text);
  if (!isAmbiguous && /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i.test(text)) return text;
  if (!/^[+-]?\d[\d.,'’\s]*(?:e[+-]?\d+)?$/i.test(text))
    throw usageError('give a number, without a unit');
  throw usageError(
    decimal === null
      ? 'name its decimal mark with --decimal point or --decimal comma'
      : `give a number with a decimal ${decimal}`,
  );
}
