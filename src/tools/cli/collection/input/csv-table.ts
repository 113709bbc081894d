/** Turns the rows of CSV into fields of strings and nulls, as spreadsheets and databases mean them. */
import { bufferOf, usageError } from '../../../../runtime/base/index.js';
import type { Settings } from '../../common/settings.js';
import { type CsvHeader, decodedCell, findHeader } from './csv-header.js';
import { type CsvRow, CsvRows, lineBreak, plainQuotesAdvice, type Quoting } from './csv-rows.js';
import { isNullWord, nullAdvice } from './null-words.js';
import { type InputChunks, peek } from './utf8-input.js';

interface CsvReading {
  readonly key: readonly string[];
  /** Whether a column is converted from text, so that quotes cannot make its cell a string. */
  readonly isConverted: (column: string) => boolean;
  /** Receives what the user may have meant otherwise. */
  readonly doubt: (text: string) => void;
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
const mergedRows = `a quoted cell spans lines that look like rows; ${plainQuotesAdvice}, else --quoting double`;

export class CsvTable {
  readonly header: CsvHeader;
  readonly #chunks: InputChunks;
  readonly #reading: CsvReading;
  readonly #isQuotingGiven: boolean;
  /** Null without `--null`. */
  readonly #nulls: readonly string[] | null;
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
    this.#isQuotingGiven = settings.text('quoting') !== null;
    this.#nulls = settings.text('null')?.split(',') ?? null;
    this.#mayLackQuoting =
      !this.#isQuotingGiven &&
      dumpDelimiters.includes(header.dialect.delimiter) &&
      header.row.quoted.length === 0;
  }

  /** The rows below the header, except empty ones. */
  async *rows(): AsyncGenerator<CsvRow> {
    const { dialect, row: header } = this.header;
    const splitter = new CsvRows(dialect, (row) => {
      const isMerged = this.#looksMerged(row) && (this.#mayLackQuoting || !this.#fits(row.cells));
      return isMerged && row.line > header.line ? mergedRows : null;
    });
    const dataRows = function* (chunk: string, isLast: boolean) {
      for (const row of splitter.split(chunk, isLast)) {
        const isEmpty = row.fault === null && row.cells.every((cell) => /^[ \t]*$/.test(cell));
        if (row.line > header.line && !isEmpty) yield row;
      }
    };
    for await (const chunk of this.#chunks)
      yield* dataRows(bufferOf(chunk).toString('latin1'), false);
    yield* dataRows('', true);
  }

  /** Throws THEMIS_USAGE for a broken row, or one that does not fit the header. */
  fields(row: CsvRow): Record<string, string | null> {
    const { columns } = this.header;
    const { cells, fault } = row;
    if (fault !== null) throw usageError(fault);
    if (!this.#fits(cells)) {
      const lines = row.text.split(lineBreak).length;
      const what = lines === 1 ? 'this row' : `this row of ${lines} lines`;
      throw usageError(`the header has ${columns.length} cells, and ${what} has ${cells.length}`);
    }
    if (cells.every((cell, at) => decodedCell(cell).trim() === columns[at]))
      throw usageError('the row repeats the header');
    const fields = cells.flatMap((_, at) => {
      const name = columns[at] as string;
      const value = this.#value(row, at, name);
      const isEmpty = (value ?? '').trim() === '';
      if (name === '' && !isEmpty)
        throw usageError(`column ${at + 1} has a value; give it a name in the header`);
      if (isEmpty && this.#reading.key.includes(name)) throw usageError(`the key ${name} is empty`);
      return name === '' ? [] : [[name, value] as const];
    });
    if (!this.#isQuotingGiven && this.#looksMerged(row)) this.#reading.doubt(mergedRows);
    return Object.fromEntries(fields);
  }

  #value({ cells, quoted }: CsvRow, at: number, column: string): string | null {
    const { isConverted, doubt } = this.#reading;
    const cell = decodedCell(cells[at] as string);
    const isQuoted = quoted.includes(at);
    if (this.#nulls?.includes(cell) && (!isQuoted || isConverted(column))) return null;
    const isEscaped = this.header.dialect.quoting === 'backslash';
    if (isEscaped && cell === '\\N') return null;
    if (this.#nulls === null && !isQuoted && isNullWord(cell) && !isConverted(column))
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
  #fits({ length }: readonly string[]): boolean {
    const { columns } = this.header;
    return length > columns.findLastIndex((name) => name !== '') && length <= columns.length;
  }

  /** Whether quotes join lines of which the first and the last could be rows of their own. */
  #looksMerged({ text, cells, quoted }: CsvRow): boolean {
    const outerLines = (whole = '') => {
      const lines = whole.split(lineBreak);
      const outer = lines.length === 1 ? [] : [lines[0], lines.at(-1)];
      return outer.map((line = '') => line.split(this.header.dialect.delimiter));
    };
    if (!this.#fits(cells)) return outerLines(text).filter((line) => this.#fits(line)).length === 2;
    // Other cells of those lines may have delimiters in quotes.
    return quoted.some((at) => {
      const [first, last] = outerLines(cells[at]);
      return first?.length === cells.length - at && last?.length === at + 1;
    });
  }
}
