/** Converts text to the types that the user names. It refuses a text that has two readings. */
import { fromTagged, isBytes, isThemisError, usageError } from '../../../../runtime/base/index.js';
import type { Settings } from '../../common/settings.js';
import { type DateStyle, parseDate, zoneFormat } from './date-text.js';
import { parseJson } from './json-record.js';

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

  has(field: string): boolean {
    return this.#types.has(field);
  }

  /** `delimiter` is that of the record's CSV file. Throws THEMIS_USAGE. */
  applyTo(given: Readonly<Record<string, unknown>>, delimiter = ','): Record<string, unknown> {
    const record = { ...given };
    for (const [field, type] of this.#types) {
      if (!Object.hasOwn(record, field)) continue;
      this.unseen.delete(field);
      record[field] = this.convert(field, type, record[field], delimiter);
    }
    return record;
  }

  /** An empty text is null, except as a string. Throws THEMIS_USAGE. */
  convert(field: string, type: FieldType, value: unknown, delimiter = ','): unknown {
    if (value === null || value === undefined || hasType(value, type)) return value;
    if (typeof value === 'object') throw usageError(`${field} cannot be converted to a ${type}`);
    const text = String(value).trim();
    try {
      if (text === '') return null;
      // A number of JSON has a decimal point, whichever the strings have.
      return parseAs(type, text, typeof value === 'string' ? this.#style : plainStyle, delimiter);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      throw usageError(`${field} is ${JSON.stringify(text.slice(0, 60))}: ${error.message}`);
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
    case 'number': {
      const number = Number(plainNumber(text, style.decimal, delimiter));
      if (Math.abs(number) <= Number.MAX_SAFE_INTEGER) return number;
      throw usageError('a number would lose digits; use the type bigint or string');
    }
    case 'bigint': {
      const digits = plainNumber(text, style.decimal, delimiter);
      if (/^[+-]?\d+$/.test(digits)) return BigInt(digits);
      throw usageError('give a whole number with all of its digits');
    }
    case 'boolean':
      if (/^(?:true|yes|1)$/i.test(text)) return true;
      if (/^(?:false|no|0)$/i.test(text)) return false;
      throw usageError('give true or false, yes or no, 1 or 0');
    case 'date':
      return parseDate(text, style);
    case 'bytes':
      return fromTagged({ $bytes: text });
    case 'json':
      return parseJson(text);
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
  if (!/^[+-]?\d[\d.,'’\s]*$/.test(text)) throw usageError('give a number, without a unit');
  throw usageError(
    decimal === null
      ? 'name its decimal mark with --decimal point or --decimal comma'
      : `give a number with a decimal ${decimal}`,
  );
}
