/** The header of CSV is the first row that names all fields of the key. It decides the delimiter. */
import { isUtf8 } from 'node:buffer';
import { usageError } from '../../../../runtime/base/index.js';
import {
  type CsvDialect,
  type CsvRow,
  CsvRows,
  hasQuotes,
  lineBreakFor,
  type Quoting,
} from './csv-rows.js';
import { charsetAdvice } from './utf8-input.js';

export interface CsvHeader {
  readonly dialect: CsvDialect;
  readonly row: CsvRow;
  /** An unnamed column has an empty string. */
  readonly columns: readonly string[];
  /** The rows above the header. */
  readonly titleRows: number;
}

/** A header of one column gets the first. Databases that write no quotes write tabs. */
const usualDelimiters = { quoted: [',', ';', '\t', '|'], bare: ['\t', ',', ';', '|'] };
const headerRowMax = 20;

/** `head` is the start of the input, and may end within a row. Throws THEMIS_USAGE. */
export function findHeader(
  head: Buffer,
  key: readonly string[],
  given: string | null,
  quoting: Quoting,
): CsvHeader {
  if (given !== null && !/^[\t !#-~]$/.test(given))
    throw usageError('--delimiter needs one ASCII character');
  const text = head.toString('latin1');
  const lineBreak = lineBreakFor(quoting, text);
  const usual = usualDelimiters[hasQuotes(quoting) ? 'quoted' : 'bare'];
  const tables = (given === null ? usual : [given]).map((delimiter) => {
    const splitter = new CsvRows({ delimiter, isSpaced: delimiter !== ' ', quoting, lineBreak });
    return { delimiter, rows: [...splitter.split(text, true)] };
  });
  for (let titleRows = 0; titleRows < headerRowMax; titleRows++) {
    // With another delimiter, a tab beside the only name would pass for a space.
    const widthOf = ({ rows }: (typeof tables)[number]) => rows[titleRows]?.cells.length ?? 0;
    for (const { delimiter, rows } of tables.toSorted((a, b) => widthOf(b) - widthOf(a))) {
      const row = rows[titleRows];
      const columns = spelledAsKey(row?.cells.map((cell) => decodedCell(cell).trim()) ?? [], key);
      if (row === undefined || !key.every((field) => columns.includes(field))) continue;
      // Below a full row, this is a record that happens to have the name of the key.
      const full = Math.max(2, filledCells(row));
      if (rows.slice(0, titleRows).some((title) => filledCells(title) >= full)) continue;
      const dialect = { delimiter, isSpaced: row.isSpaced, quoting, lineBreak };
      return checkedHeader({ dialect, row, columns, titleRows });
    }
  }
  const first = JSON.stringify(head.toString('utf8', 0, 80).split(/[\r\n]/)[0]);
  throw usageError(
    `the input is neither JSON nor CSV with a header that names ${key.join(' and ')}; it begins with ${first}`,
  );
}

/** A column `ID` is the field `id` of the key, unless another column is. */
function spelledAsKey(columns: readonly string[], key: readonly string[]): string[] {
  const lacking = key.filter((field) => !columns.includes(field));
  return columns.map((name) => {
    if (key.includes(name)) return name;
    return lacking.find((field) => field.toLowerCase() === name.toLowerCase()) ?? name;
  });
}

function checkedHeader(header: CsvHeader): CsvHeader {
  const { row, columns } = header;
  if (row.fault !== null) throw usageError(`line ${row.line}: ${row.fault}`);
  const twice = columns.find((name, at) => name !== '' && columns.indexOf(name) < at);
  if (twice !== undefined) throw usageError(`two columns are named ${twice}; rename one`);
  return header;
}

function filledCells({ cells }: CsvRow): number {
  return cells.filter((cell) => cell.trim() !== '').length;
}

/** Takes one character for each byte. Throws THEMIS_USAGE. */
export function decodedCell(cell: string): string {
  if (!/[\x80-\xff]/.test(cell)) return cell;
  const bytes = Buffer.from(cell, 'latin1');
  if (isUtf8(bytes)) return bytes.toString();
  throw usageError(`a cell has invalid bytes; ${charsetAdvice}`);
}
