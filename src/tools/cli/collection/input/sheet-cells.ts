/**
 * The cells of an export as CSV. Each cell shows its own type, so a column may mix types.
 *
 *   (empty)                       the record lacks the field
 *   Ada   '01234   '=1+1   '      strings; an apostrophe keeps a spreadsheet from converting them
 *   2030-01-01T00:00:00.000Z      a date
 *   {"$number":"4006381333931"}   a number that a spreadsheet would shorten
 *   7   true   null   [1,2]       any other value, as tagged JSON
 */
import { parseIsoDate, toTagged, usageError } from '../../../../runtime/base/index.ts';
import { parseJson } from './json-record.ts';

/** The last column, which marks an export. A field of this name gets an apostrophe. */
export const expiryColumn = '$expiresMs';

const wordStart = /^[\p{L}_]/u;
const jsonWord = /^(?:true|false|null)\s*$/i;
/** Spreadsheets read `March 1` and `SEPT2` as dates. */
const monthAndNumber = /^(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\p{L}*\W*\d/iu;
/** In other languages: `März 2020`, `오후 3:00`. */
const wordAndNumbers = /^\p{L}+\.?[ /-]\d[\d ,./:-]*$/u;
const foreignBoolean =
  /^(?:wahr|falsch|vrai|faux|verdade(?:ro|iro)|vero|falso|waar|onwaar|prawda|fałsz|истина|ложь)\s*$/iu;
/** pandas and R read these as missing values. */
const missingWord = /^(?:NA|N\/A|n\/a|None|NaN|nan)$/;
const convertedWords = [jsonWord, foreignBoolean, missingWord, monthAndNumber, wordAndNumbers];
/** A spreadsheet that expects another delimiter ignores the quotes, and begins a cell here. */
const innerFormula = /([;\t\r\n])(?=[ '"]*[=+@-])/g;
const guardedFormula = /([;\t\r\n])'(?=[ '"]*[=+@-])/g;

/** Excel saves at most 11 characters of a number, beside its sign. */
const keptNumber = /^-?[\d.]{1,11}$/;

export const shortenedAdvice =
  'as a spreadsheet shortens a long number; take its digits from the original, or if it is ' +
  'exact, write a small e';

/**
 * An export has no capital E. In other files, only the shortened form of 12 to 22 digits counts,
 * which identifiers and times have.
 */
export function isShortened(cell: string, isExport: boolean): boolean {
  const form = isExport
    ? /^-?\d(?:[.,]\d+)?E[+-]\d+$/
    : /^-?\d(?:[.,]\d{1,5})?E\+(?:1[1-9]|2[01])$/;
  return form.test(cell.trim());
}

export function cellOf(value: unknown): string {
  return unguardedCell(value).replace(innerFormula, "$1'");
}

function unguardedCell(value: unknown): string {
  if (value instanceof Date) return value.toISOString();
  if (typeof value === 'number' && !keptNumber.test(`${value}`)) return `{"$number":"${value}"}`;
  if (typeof value !== 'string') return JSON.stringify(toTagged(value));
  const isPlain = wordStart.test(value) && !convertedWords.some((form) => form.test(value));
  return isPlain ? value : `'${value}`;
}

/** The string that a cell shows, without the apostrophes that guard it. */
export function textOfCell(guarded: string): string {
  return guarded.replace(guardedFormula, '$1').replace(/^'/, '');
}

/** Takes a cell that is not empty. Throws THEMIS_USAGE. */
export function valueOfCell(guarded: string, column: string): unknown {
  const cell = textOfCell(guarded);
  if (guarded.startsWith("'")) return cell;
  // A spreadsheet saves booleans in capitals.
  if (jsonWord.test(cell)) return JSON.parse(cell.trim().toLowerCase());
  if (wordStart.test(cell) && !foreignBoolean.test(cell)) return cell;
  const date = parseIsoDate(cell);
  if (date !== null) return date;
  if (isShortened(cell, true)) throw usageError(`${column} is ${cell}, ${shortenedAdvice}`);
  if (/^(?:[[{]|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$)/.test(cell))
    return parseJson(cell, { isEscaped: true });
  const shown = JSON.stringify(cell.slice(0, 60));
  throw usageError(
    `${column} is ${shown}, which is no value of an export. If a spreadsheet has saved it, give ` +
      'the column its type with --types; write a boolean as true or false',
  );
}

export function fieldOfColumn(cell: string): string {
  return cell === '' ? '' : String(valueOfCell(cell, 'a column'));
}
