/**
 * Turns the rows of CSV into records, as spreadsheets and databases mean them.
 *
 * Invariant: a cell never swallows a line that is a row of this table, unless the user has
 * stated the quoting; then it gets a warning.
 */
import { bufferOf, usageError } from '../../../../runtime/base/index.js';
import type { Settings } from '../../common/settings.js';
import { type CsvHeader, decodedCell, findHeader } from './csv-header.js';
import { type CsvRow, CsvRows, plainQuotesAdvice, type Quoting } from './csv-rows.js';
import { type Doubt, type FieldTypes, type ImportedFields, isTextType } from './field-types.js';
import { isNullWord, nullAdvice } from './null-words.js';
import { type InputChunks, peek } from './utf8-input.js';

interface CsvReading {
  readonly key: readonly string[];
  readonly types: FieldTypes;
  readonly doubt: Doubt;
}

/** Databases write these without quoting, and a spreadsheet's cell seldom contains one. */
const dumpDelimiters = ['\t', '|'];
const escapes: Readonly<Record<string, string>> = {
  0: '\0',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  Z: '\x1a',
};
const mergedRows = 'a cell spans lines that look like rows';

export class CsvTable {
  readonly header: CsvHeader;
  readonly #chunks: InputChunks;
  readonly #reading: CsvReading;
  /** For a row that may have several lines by mistake. */
  readonly #linesAdvice: string;
  /** Null without `--null`. */
  readonly #nulls: readonly string[] | null;
  readonly #isQuotingStated: boolean;
  /** The user has named no quoting, and the file may have none. */
  readonly #mayLackQuoting: boolean;

  /** Throws THEMIS_USAGE. */
  static async read(input: InputChunks, settings: Settings, reading: CsvReading) {
    const { head, chunks } = await peek(input, () => false);
    const quoting = (settings.text('quoting') ?? 'double') as Quoting;
    const header = findHeader(head, reading.key, settings.text('delimiter'), quoting);
    return new CsvTable(header, chunks, settings, reading);
  }

  private constructor(
    header: CsvHeader,
    chunks: InputChunks,
    settings: Settings,
    reading: CsvReading,
  ) {
    this.header = header;
    this.#chunks = chunks;
    this.#reading = reading;
    this.#linesAdvice =
      header.dialect.quoting === 'backslash'
        ? 'a backslash at the end of a line continues it; if it is a plain character, use --quoting none'
        : plainQuotesAdvice;
    this.#nulls = settings.text('null')?.split(',') ?? null;
    this.#isQuotingStated = settings.text('quoting') !== null;
    this.#mayLackQuoting =
      !this.#isQuotingStated &&
      dumpDelimiters.includes(header.dialect.delimiter) &&
      header.row.quoted.length === 0;
    if (this.#swallowsRow(header.row)) reading.doubt(`${mergedRows}; ${this.#linesAdvice}`);
  }

  /** The rows below the header, except empty lines. */
  async *rows(): AsyncGenerator<CsvRow> {
    const { dialect, row: header } = this.header;
    const splitter = new CsvRows(dialect, {
      headerLine: header.lastLine,
      faultOfLines: ({ cells, lastLine }) => {
        const fault = this.#faultOfLength(cells.length);
        return fault && `${fault} (up to line ${lastLine}); ${this.#linesAdvice}`;
      },
    });
    const dataRows = function* (chunk: string, isLast: boolean) {
      for (const row of splitter.split(chunk, isLast))
        if (row.line > header.line && row.text !== '') yield row;
    };
    for await (const chunk of this.#chunks)
      yield* dataRows(bufferOf(chunk).toString('latin1'), false);
    yield* dataRows('', true);
  }

  /**
   * Null for a row of empty cells. Throws THEMIS_USAGE for a broken row, or one that does not fit
   * the header or the types.
   */
  record(row: CsvRow): ImportedFields | null {
    const { columns, dialect } = this.header;
    const { doubt } = this.#reading;
    const { cells } = row;
    if (row.fault === null && cells.every((cell) => /^[ \t]*$/.test(cell))) {
      doubt('skipped, since all cells are empty');
      return null;
    }
    const fault = row.fault ?? this.#faultOfLength(cells.length);
    if (fault !== null) throw usageError(fault);
    const swallowsRow = this.#swallowsRow(row);
    if (swallowsRow && !this.#isQuotingStated && cells.join('').includes(dialect.delimiter))
      throw usageError(`${mergedRows}; ${plainQuotesAdvice}, else --quoting double`);
    if (cells.every((cell, at) => cell.trim() === this.header.row.cells[at]?.trim()))
      throw usageError('the row repeats the header');
    const fields = cells.flatMap((_, at) => {
      const name = columns[at] as string;
      const value = this.#value(row, at, name, doubt);
      const isEmpty = (value ?? '').trim() === '';
      // pandas and R number the rows in a first column without a name.
      const isRowNumber = name === '' && at === 0 && /^\d+$/.test(value ?? '');
      if (isRowNumber) doubt('the numbers in the first column were left out; name it to keep them');
      else if (name === '' && !isEmpty)
        throw usageError(`column ${at + 1} has a value; give it a name in the header`);
      if (isEmpty && this.#reading.key.includes(name)) throw usageError(`the key ${name} is empty`);
      return name === '' ? [] : [[name, value] as const];
    });
    const record = this.#reading.types.applyTo(Object.fromEntries(fields), { dialect, doubt });
    if (swallowsRow) doubt(`${mergedRows}; ${this.#linesAdvice}`);
    if (row.isRecovered) doubt('read as a row, but may be text in a cell of a broken row above');
    return record;
  }

  #faultOfLength(length: number): string | null {
    if (this.#fits(length)) return null;
    return `the header has ${this.header.columns.length} cells, and this row has ${length}`;
  }

  #value({ cells, quoted }: CsvRow, at: number, column: string, doubt: Doubt): string | null {
    // The word for null is no value of the other types, so quotes cannot make it one.
    const isText = isTextType(this.#reading.types.typeOf(column) ?? 'string');
    const cell = decodedCell(cells[at] as string);
    const isQuoted = quoted.includes(at);
    if (this.#nulls?.includes(cell) && !(isQuoted && isText)) return null;
    const isEscaped = this.header.dialect.quoting === 'backslash';
    if (isEscaped && cell === '\\N') return null;
    if (this.#nulls === null && !isQuoted && isNullWord(cell) && isText)
      doubt(`${column} has the string ${cell}; ${nullAdvice(cell)}`);
    if (isEscaped) return cell.replace(/\\(.)/gs, (_, next: string) => escapes[next] ?? next);
    if (!this.#mayLackQuoting) return cell;
    if (!isQuoted && /\\[\\nrt]/.test(cell))
      doubt(`${column} keeps its backslashes; if they are escapes, add --quoting backslash`);
    if (isQuoted && !/["\r\n\t|]/.test(cell))
      doubt(`the quotes around ${column} were removed; ${plainQuotesAdvice}`);
    return cell;
  }

  /** Unnamed columns at the end may be missing. */
  #fits(length: number): boolean {
    const { columns } = this.header;
    return length > columns.findLastIndex((name) => name !== '') && length <= columns.length;
  }

  /** Whether a line that begins within a cell has as many cells as a row. */
  #swallowsRow({ text, cells }: CsvRow): boolean {
    const { delimiter, lineBreak } = this.header.dialect;
    if (!lineBreak.test(text)) return false;
    return cells.some((cell, at) => {
      const lines = cell.split(lineBreak).slice(1);
      return lines.some((line, number) => {
        const cellsBehind = number === lines.length - 1 ? cells.length - at - 1 : 0;
        return this.#fits(line.split(delimiter).length + cellsBehind);
      });
    });
  }
}
