/**
 * The cells of an export as CSV. Each cell shows its own type, so a column may mix types.
 *
 *   (empty)                       the record lacks the field
 *   Ada   '01234   '=1+1   '      strings; an apostrophe keeps a spreadsheet from converting them
 *   2030-01-01T00:00:00.000Z      a date
 *   7   true   null   [1,2]       any other value, as tagged JSON
 */
import { parseIsoDate, toTagged, usageError } from '../../../../runtime/base/index.js';
import { parseJson } from './json-record.js';

/** The last column, which marks an export. A field of this name gets an apostrophe. */
export const expiryColumn = '$expiresMs';

const wordStart = /^[\p{L}_]/u;
const jsonWord = /^(?:true|false|null)\s*$/i;
/** Spreadsheets read `March 1` and `SEPT2` as dates. */
const monthAndNumber = /^(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\p{L}*\W*\d/iu;
/** A spreadsheet that expects another delimiter ignores the quotes, and begins a cell here. */
const innerFormula = /([;\t\r\n])(?=[ '"]*[=+@-])/g;
const guardedFormula = /([;\t\r\n])'(?=[ '"]*[=+@-])/g;

export function cellOf(value: unknown): string {
  return unguardedCell(value).replace(innerFormula, "$1'");
}

function unguardedCell(value: unknown): string {
  if (value instanceof Date) return value.toISOString();
  if (typeof value !== 'string') return JSON.stringify(toTagged(value));
  const isPlain = wordStart.test(value) && !jsonWord.test(value) && !monthAndNumber.test(value);
  return isPlain ? value : `'${value}`;
}

/** Takes a cell that is not empty. Throws THEMIS_USAGE. */
export function valueOfCell(guarded: string): unknown {
  const cell = guarded.replace(guardedFormula, '$1');
  if (cell.startsWith("'")) return cell.slice(1);
  // A spreadsheet saves booleans in capitals.
  if (jsonWord.test(cell)) return JSON.parse(cell.trim().toLowerCase());
  if (wordStart.test(cell)) return cell;
  const date = parseIsoDate(cell);
  if (date !== null) return date;
  if (/^(?:[[{]|-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]?\d+)?$)/i.test(cell))
    return parseJson(cell, { isEscaped: true });
  const shown = JSON.stringify(cell.slice(0, 60));
  throw usageError(`${shown} is no value of an export; put an apostrophe before a string`);
}

export function fieldOfColumn(cell: string): string {
  return cell === '' ? '' : String(valueOfCell(cell));
}
