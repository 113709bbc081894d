/**
 * Reads CSV as spreadsheets save it. The header is the first row that names all fields of the key,
 * which also decides the delimiter.
 */
import { isUtf8 } from 'node:buffer';
import { type Options, parse } from 'csv-parse';
import { parse as parseWhole } from 'csv-parse/sync';
import { codeOf, usageError } from '../../../../runtime/base/index.js';
import { charsetAdvice, type InputChunks, peek, recordTextBytesMax } from './utf8-input.js';

interface CsvHeader {
  readonly delimiter: string;
  /** A space after a delimiter is no part of the cell, as the header shows. */
  readonly isSpaced: boolean;
  /** An unnamed column has an empty string. */
  readonly columns: readonly string[];
  /** The rows above the header. */
  readonly titleRows: number;
}

interface CsvRow {
  readonly line: number;
  readonly characters: number;
  /** Throws THEMIS_USAGE for a row that does not fit the header. */
  readonly fields: () => Record<string, string>;
}

const usualDelimiters = [',', ';', '\t', '|'];
const headerRowMax = 20;

/** With latin1 the cells keep their bytes, so that invalid UTF-8 is found, and not replaced. */
const dialect: Options = {
  encoding: 'latin1',
  record_delimiter: ['\r\n', '\n', '\r'],
  relax_column_count: true,
  max_record_size: recordTextBytesMax,
};

/** Throws THEMIS_USAGE. */
export async function csvTable(
  input: InputChunks,
  key: readonly string[],
  delimiter: string | null,
): Promise<CsvHeader & { readonly rows: AsyncIterable<CsvRow> }> {
  if (delimiter !== null && !/^[\t !#-~]$/.test(delimiter))
    throw usageError('--delimiter needs one ASCII character');
  const { head, chunks } = await peek(input, () => false);
  const header = findHeader(head, key, delimiter === null ? usualDelimiters : [delimiter]);
  const { columns } = header;
  const twice = columns.find((name, at) => name !== '' && columns.indexOf(name) < at);
  if (twice !== undefined) throw usageError(`two columns are named ${twice}; rename one`);
  return { ...header, rows: dataRows(chunks, header, key) };
}

function findHeader(
  head: Buffer,
  key: readonly string[],
  delimiters: readonly string[],
): CsvHeader {
  // The head may end within a row.
  const lenient = {
    ...dialect,
    relax_quotes: true,
    skip_records_with_error: true,
    to: headerRowMax,
  };
  const tables = delimiters.map((delimiter) => ({
    delimiter,
    rows: parseWhole(head, { ...lenient, delimiter }),
  }));
  for (let titleRows = 0; titleRows < headerRowMax; titleRows++) {
    for (const { delimiter, rows } of tables) {
      const cells = rows[titleRows] ?? [];
      const isSpaced = cells.slice(1).every((cell) => cell.startsWith(' '));
      const columns = cells.map((cell) => decoded(cell).trim());
      if (!key.every((field) => columns.includes(field))) continue;
      // Below a full row, this is a record that happens to have the name of the key.
      const full = Math.max(2, filledCells(cells));
      if (rows.slice(0, titleRows).every((title) => filledCells(title) < full))
        return { delimiter, isSpaced, columns, titleRows };
    }
  }
  const first = JSON.stringify(head.toString('utf8', 0, 80).split(/[\r\n]/)[0]);
  throw usageError(
    `the input is neither JSON nor CSV with a header that names ${key.join(' and ')}; it begins with ${first}`,
  );
}

function filledCells(cells: readonly string[]): number {
  return cells.filter((cell) => cell.trim() !== '').length;
}

async function* dataRows(
  chunks: InputChunks,
  header: CsvHeader,
  key: readonly string[],
): AsyncGenerator<CsvRow> {
  let rows = 0;
  for await (const { line, cells } of parsedRows(chunks, header)) {
    const text = cells.join('');
    if (rows++ <= header.titleRows || /^[ \t]*$/.test(text)) continue;
    yield {
      line,
      characters: text.length,
      fields: () => rowFields(cells.map(decoded), header, key),
    };
  }
}

/** A stream would drop the rows that it has buffered at an error, so this takes them one by one. */
async function* parsedRows(chunks: InputChunks, { delimiter, isSpaced }: CsvHeader) {
  const rows: { line: number; cells: string[] }[] = [];
  let line = 1;
  const parser = parse({
    ...dialect,
    delimiter: isSpaced ? [`${delimiter} `, delimiter] : delimiter,
    on_record: (cells: string[]) => {
      rows.push({ line, cells });
      line += cells.join(' ').split(/\r\n?|\n/).length;
      return null;
    },
  });
  const failed = new Promise<void>((resolve) => parser.once('error', () => resolve()));
  for await (const chunk of chunks) {
    await new Promise((resolve) => parser.write(Buffer.from(chunk), resolve));
    yield* rows.splice(0);
    if (parser.errored !== null) break;
  }
  await Promise.race([failed, new Promise((resolve) => parser.end(resolve))]);
  yield* rows;
  if (parser.errored === null) return;
  const advice = 'a cell with a quote must be in quotes, and double its own';
  throw usageError(`line ${line} is no valid CSV (${codeOf(parser.errored)}); ${advice}`);
}

function decoded(cell: string): string {
  if (!/[\x80-\xff]/.test(cell)) return cell;
  const bytes = Buffer.from(cell, 'latin1');
  if (isUtf8(bytes)) return bytes.toString();
  throw usageError(`a cell is no UTF-8; ${charsetAdvice}`);
}

function rowFields(
  cells: readonly string[],
  { columns }: CsvHeader,
  key: readonly string[],
): Record<string, string> {
  const named = columns.findLastIndex((name) => name !== '') + 1;
  if (cells.length < named || cells.length > columns.length) {
    throw usageError(`the header has ${columns.length} cells, and this row has ${cells.length}`);
  }
  if (cells.every((cell, at) => cell.trim() === columns[at]))
    throw usageError('the row repeats the header');
  const fields = cells.flatMap((cell, at) => {
    const name = columns[at] as string;
    const isEmpty = cell.trim() === '';
    if (name === '' && !isEmpty)
      throw usageError(`column ${at + 1} has a value; give it a name in the header`);
    if (isEmpty && key.includes(name)) throw usageError(`the key ${name} is empty`);
    return name === '' ? [] : [[name, cell] as const];
  });
  return Object.fromEntries(fields);
}
