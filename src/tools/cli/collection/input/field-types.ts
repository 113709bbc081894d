/** Converts text to the types that the user names. It refuses a text that has two readings. */
import { mapElements, mapField } from '../../../../modules/collection/index.js';
import { fromTagged, isBytes, isThemisError, usageError } from '../../../../runtime/base/index.js';
import type { Settings } from '../../common/settings.js';
import { type DateStyle, parseDate, zoneFormat } from './date-text.js';
import { parseJson } from './json-record.js';
import { isNullWord, nullAdvice } from './null-words.js';

export type ImportedFields = Readonly<Record<string, unknown>>;

const fieldTypes = ['string', 'number', 'bigint', 'boolean', 'date', 'bytes', 'json'] as const;

type FieldType = (typeof fieldTypes)[number];

interface TextStyle extends DateStyle {
  readonly decimal: string | null;
}

const plainStyle: TextStyle = { decimal: null, order: null, zone: null };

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
    if (types.length === 0 && (decimal ?? order ?? zone) !== null) {
      throw usageError(
        '--decimal, --date-order and --time-zone apply to the fields of --types; name some',
      );
    }
    return new FieldTypes(new Map(types), {
      decimal,
      order,
      zone: zone === null ? null : zoneFormat(zone),
    });
  }

  constructor(types: ReadonlyMap<string, FieldType> = new Map(), style = plainStyle) {
    this.unseen = new Set(types.keys());
    this.#types = types;
    this.#style = style;
  }

  typeOf(field: string): FieldType | undefined {
    return this.#types.get(field);
  }

  /** `delimiter` is that of the record's CSV file, and null for JSON. Throws THEMIS_USAGE. */
  applyTo(given: ImportedFields, delimiter: string | null = null): ImportedFields {
    let record = given;
    for (const [field, type] of this.#types) {
      const converted = (value: unknown) => this.convert(field, type, value, delimiter);
      record = mapField(record, field, (value) => {
        this.unseen.delete(field);
        return type === 'json' ? converted(value) : mapElements(value, converted);
      });
    }
    return record;
  }

  /** An empty text is null, except as a string. Throws THEMIS_USAGE. */
  convert(
    field: string,
    type: FieldType,
    value: unknown,
    delimiter: string | null = null,
  ): unknown {
    if (value === null || value === undefined || hasType(value, type)) return value;
    if (typeof value === 'object') throw usageError(`${field} cannot be converted to a ${type}`);
    const text = String(value).trim();
    try {
      if (text === '') return null;
      // A number of JSON has a decimal point, whichever the strings have.
      return parseAs(
        type,
        text,
        typeof value === 'string' ? this.#style : plainStyle,
        delimiter ?? ',',
      );
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const advice = delimiter !== null && isNullWord(text) ? nullAdvice(text) : error.message;
      throw usageError(`${field} is ${JSON.stringify(text.slice(0, 60))}: ${advice}`);
    }
  }
}

function hasType(value: unknown, type: FieldType): boolean {
  if (type === 'json') return typeof value !== 'string';
  if (type === 'date') return value instanceof Date;
  return type === 'bytes' ? isBytes(value) : typeof value === type;
}

function parseAs(type: FieldType, text: string, style: TextStyle, delimiter: string): unknown {
  switch (type) {
    case 'string':
      return text;
    case 'number':
      if (/^[+-]?inf(?:inity)?$/i.test(text)) return text.startsWith('-') ? -Infinity : Infinity;
      return text === 'NaN' ? Number.NaN : exactNumber(plainNumber(text, style.decimal, delimiter));
    case 'bigint': {
      const digits = plainNumber(text, style.decimal, delimiter);
      if (/^[+-]?\d+$/.test(digits)) return BigInt(digits);
      throw usageError('give a whole number with all of its digits');
    }
    case 'boolean':
      if (/^(?:true|t|yes|1)$/i.test(text)) return true;
      if (/^(?:false|f|no|0)$/i.test(text)) return false;
      throw usageError('give true or false, t or f, yes or no, 1 or 0');
    case 'date':
      return parseDate(text, style);
    case 'bytes':
      // PostgreSQL's spelling.
      if (/^\\x[\da-f]*$/i.test(text) && text.length % 2 === 0)
        return Buffer.from(text.slice(2), 'hex');
      return fromTagged({ $bytes: text });
    case 'json':
      return parseJson(text);
  }
}

/**
 * Beyond 2^53, a measure such as 5.97e24 must come back with the digits that it has. A whole number
 * of that size may be an id, whose neighbours would become equal.
 */
function exactNumber(text: string): number {
  const number = Number(text);
  if (number !== 0 && Math.abs(number) <= Number.MAX_SAFE_INTEGER) return number;
  if (/^[+-]?\d{16,}$/.test(text) && number !== 0)
    throw usageError('a number would lose digits; use the type bigint or string');
  const digits = significantDigits(text);
  const rounded = number.toPrecision(Math.min(Math.max(digits.length, 1), 100));
  // The shortest digits that identify a number are not always the nearest.
  const isExact = [rounded, String(number)].some((one) => significantDigits(one) === digits);
  if (isExact) return number;
  throw usageError('a number would lose digits; use the type string');
}

function significantDigits(text: string): string {
  return /[1-9](?:\d*[1-9])?/.exec(text.replace(/e.*|\./gi, ''))?.[0] ?? '';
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
