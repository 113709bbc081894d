/** The header of CSV is the first row that names all fields of the key. It decides the delimiter. */
import { CsvError, parse } from 'csv-parse/sync';
import { usageError } from '../../../../runtime/base/index.ts';
import { utf8Text } from '../../backup/text-lines.ts';
import {
  anyLineBreak,
  type CsvDialect,
  hasQuotes,
  parserOptions,
  type Quoting,
} from './csv-rows.ts';
import { expiryColumn, fieldOfColumn } from './sheet-cells.ts';
import { charsetAdvice } from './utf8-input.ts';

export interface CsvHeader {
  readonly dialect: CsvDialect;
  /** An unnamed column has an empty string. */
  readonly columns: readonly string[];
  /** Whether `collection export` has written the file. */
  readonly isExport: boolean;
  /** The lines above the header, and their length. */
  readonly titleLines: number;
  readonly titleBytes: number;
}

/** A header of one column gets the first. Databases that write no quotes write tabs. */
const usualDelimiters = { quoted: [',', ';', '\t', '|'], bare: ['\t', ',', ';', '|'] };
const headerLineMax = 20;
/** pandas and R write the labels of rows in a first column without a name. pandas calls it so. */
const labelField = 'index';
/** The line below the header of a table whose cells are padded. */
const ruler = /^(?=.*[|+])(?=.*---)[-+|:\s]+$/;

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
  const lines = text.split(/(?<=\n|\r(?!\n))/, headerLineMax);
  const usual = usualDelimiters[hasQuotes(quoting) ? 'quoted' : 'bare'];
  for (const [titleLines, line] of lines.entries()) {
    const titles = lines.slice(0, titleLines);
    const titleBytes = titles.join('').length;
    const readings = (given === null ? usual : [given]).map((delimiter) => {
      const behind = line.split(delimiter).slice(1);
      const isSpaced = delimiter !== ' ' && behind.every((part) => part.startsWith(' '));
      const dialect = { delimiter, isSpaced: isSpaced && behind.length > 0, quoting };
      return { dialect, cells: firstRow(text.slice(titleBytes), dialect) };
    });
    // With another delimiter, a tab beside the only name would pass for a space.
    for (const { dialect, cells } of readings.sort((a, b) => b.cells.length - a.cells.length)) {
      const isExport = cells.at(-1) === expiryColumn;
      if (!isExport && cells.includes(expiryColumn))
        throw usageError(
          `${expiryColumn} must stay the last column; move or delete those after it`,
        );
      const names = cells.map((cell) => utf8Text(cell) ?? cell);
      const columns = isExport ? names.slice(0, -1).map(fieldOfColumn) : spelledAsKey(names, key);
      const label = lines[titleLines + 1]?.split(dialect.delimiter, 1)[0] ?? '';
      const isLabelled = /[^\d"\s]/.test(label) || key.includes(labelField);
      const hasLabels = isLabelled && !isExport && columns[0] === '' && filled(cells) > 0;
      if (hasLabels && !columns.includes(labelField)) columns[0] = labelField;
      if (!key.every((field) => columns.includes(field))) continue;
      // Below a full row, this is a record that happens to have the name of the key.
      const full = Math.max(2, filled(cells));
      if (titles.some((title) => filled(firstRow(title, dialect)) >= full)) continue;
      const twice = columns.find((name, at) => name !== '' && columns.indexOf(name) < at);
      if (twice !== undefined) throw usageError(`two columns are named ${twice}; rename one`);
      if (ruler.test(lines[titleLines + 1] ?? ''))
        throw usageError('the input is a table that is drawn for reading; write it as CSV or JSON');
      if (!hasQuotes(quoting) && cells.some((cell) => /\r./.test(cell)))
        throw usageError(`with --quoting ${quoting}, lines must end with LF or CRLF`);
      cells.forEach(decodedCell);
      return { dialect, columns, isExport, titleLines, titleBytes };
    }
  }
  const [first = ''] = head.toString().slice(0, 80).split(anyLineBreak);
  const advice = /[\0\ufffd]/.test(first)
    ? `; save a workbook as CSV, and unpack a compressed file; else ${charsetAdvice}`
    : '';
  throw usageError(
    `the input is neither JSON nor CSV with a header that names ${key.join(' and ')}; it begins with ${JSON.stringify(first)}${advice}`,
  );
}

/** Lenient, since `csvRows` reads the header again. Empty if a quote never ends. */
function firstRow(bytes: string, dialect: CsvDialect): string[] {
  try {
    const options = { ...parserOptions(dialect), relax_quotes: true, to: 1 };
    return parse(Buffer.from(bytes, 'latin1'), options)[0] ?? [];
  } catch (error) {
    if (error instanceof CsvError) return [];
    throw error;
  }
}

/** A column `ID` is the field `id` of the key, unless another column is. */
function spelledAsKey(names: readonly string[], key: readonly string[]): string[] {
  const columns = names.map((name) => name.trim());
  const lacking = key.filter((field) => !columns.includes(field));
  return columns.map((name) => {
    if (key.includes(name)) return name;
    return lacking.find((field) => field.toLowerCase() === name.toLowerCase()) ?? name;
  });
}

function filled(cells: readonly string[]): number {
  return cells.filter((cell) => cell.trim() !== '').length;
}

/** Takes one character for each byte. Throws THEMIS_USAGE. */
export function decodedCell(cell: string): string {
  const text = utf8Text(cell);
  if (text === null) throw usageError(`a cell has invalid bytes; ${charsetAdvice}`);
  return text;
}
