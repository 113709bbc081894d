/**
 * Turns the rows of CSV into records, as spreadsheets and databases mean them.
 *
 * Invariant: a row that is stored or skipped is one whole record. So the import ends at a row of
 * several lines that a stray quote may have joined, and at a row of another length, which a line
 * break may have cut from its neighbour.
 */
import { usageError } from '../../../../runtime/base/index.ts';
import type { Settings } from '../../common/settings.ts';
import { type CsvHeader, decodedCell, findHeader } from './csv-header.ts';
import {
  anyLineBreak,
  type CsvRow,
  csvRows,
  escapedQuotesAdvice,
  hasQuotes,
  plainQuotesAdvice,
  type Quoting,
} from './csv-rows.ts';
import { type Doubt, type FieldTypes, type ImportedFields, isTextType } from './field-types.ts';
import { isNullWord, nullAdvice } from './null-words.ts';
import {
  expiryColumn,
  isShortened,
  shortenedAdvice,
  textOfCell,
  valueOfCell,
} from './sheet-cells.ts';
import type { PeekedInput } from './utf8-input.ts';

interface CsvReading {
  readonly key: readonly string[];
  readonly types: FieldTypes;
  readonly doubt: Doubt;
}

interface CsvRecord {
  readonly record: ImportedFields;
  readonly expiresMs?: number | undefined;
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
const rowNumbersLeftOut = 'the numbers in the first column were left out; name it to keep them';
const mergedRows = 'a cell spans lines that look like rows';

export class CsvTable {
  readonly header: CsvHeader;
  readonly #input: PeekedInput;
  readonly #reading: CsvReading;
  /** For a row that may have several lines by mistake. */
  readonly #linesAdvice: string;
  /** Null without `--null`. */
  readonly #nulls: readonly string[] | null;
  readonly #isQuotingStated: boolean;
  /** As the input has them. */
  #headerRow: Pick<CsvRow, 'cells' | 'quoted'> = { cells: [], quoted: [] };

  /** Throws THEMIS_USAGE. */
  constructor(input: PeekedInput, settings: Settings, reading: CsvReading) {
    const quoting = settings.text('quoting') as Quoting | null;
    this.header = findHeader(
      input.head,
      reading.key,
      settings.text('delimiter'),
      quoting ?? 'double',
    );
    this.#input = input;
    this.#reading = reading;
    this.#linesAdvice =
      quoting === 'backslash'
        ? 'a backslash at the end of a line continues it; if it is a plain character, use --quoting none'
        : plainQuotesAdvice;
    this.#nulls = settings.text('null')?.split(',') ?? null;
    this.#isQuotingStated = quoting !== null || this.header.isExport;
    if (this.header.isExport && this.#nulls !== null)
      throw usageError('--null is for other CSV, and the input is an export');
  }

  /** The rows below the header, except empty lines. Throws THEMIS_USAGE for broken quoting. */
  async *rows(): AsyncGenerator<CsvRow> {
    const { dialect, titleLines, titleBytes } = this.header;
    // A row waits for the next one, which may be the rest of its last cell.
    let held: CsvRow | null = null;
    try {
      for await (const row of csvRows(this.#input.from(titleBytes), dialect, titleLines + 1)) {
        const isHeader = row.line === titleLines + 1;
        if (isHeader) this.#headerRow = row;
        const fault = this.#faultOfEnd(row, isHeader);
        if (fault !== null) throw usageError(`${locationOf(row)}: ${fault}`);
        if (isHeader || (row.bytes <= 1 && row.quoted.length === 0)) continue;
        const previous: CsvRow | null = held;
        held = null;
        if (this.#mayBeFragment(row)) throw usageError(this.#faultOfFragment(row, previous));
        if (previous !== null) yield previous;
        held = row;
      }
    } finally {
      // Also before an error. It is null when the caller stops.
      if (held !== null) yield held;
    }
  }

  /** Stated quotes say that a line break outside them ends a record. */
  #mayBeFragment({ cells }: CsvRow): boolean {
    if (this.#isQuotingStated && hasQuotes(this.header.dialect.quoting)) return false;
    return !this.#fits(cells.length) && !isBlank(cells);
  }

  #faultOfFragment(row: CsvRow, previous: CsvRow | null): string {
    const left = previous === null ? '' : `, so ${locationOf(previous)} was not stored either`;
    return (
      `${locationOf(row)}: ${this.#faultOfLength(row.cells.length)}. It may be a part of its ` +
      `neighbour${left}; write the file with quotes around line breaks, or if it has them, ` +
      'add --quoting double'
    );
  }

  /** A fault after which the end of the row is unknown. */
  #faultOfEnd(row: CsvRow, isHeader: boolean): string | null {
    const fault = this.#faultOfLength(row.cells.length);
    const mayEscapeQuote = (at: number) => row.cells[at]?.endsWith('\\');
    if (
      fault !== null &&
      this.header.dialect.quoting === 'double' &&
      row.quoted.some(mayEscapeQuote)
    )
      return `${fault}; ${escapedQuotesAdvice}`;
    if (!isHeader && row.lastLine === row.line) return null;
    if (fault !== null) return `${fault}; ${this.#linesAdvice}`;
    if (this.#isQuotingStated || !this.#swallowsRow(row)) return null;
    return `${mergedRows}; ${plainQuotesAdvice}, else --quoting double`;
  }

  /** Null for a row of empty cells. Throws THEMIS_USAGE if it does not fit the header or the types. */
  record(row: CsvRow): CsvRecord | null {
    const { columns, dialect } = this.header;
    const { doubt } = this.#reading;
    const { cells } = row;
    if (isBlank(cells)) {
      doubt('skipped, since all cells are empty');
      return null;
    }
    const fault = this.#faultOfLength(cells.length);
    if (fault !== null) throw usageError(fault);
    if (cells.every((cell, at) => cell.trim() === this.#headerRow.cells[at]?.trim()))
      throw usageError('the row repeats the header');
    if (this.header.isExport) return this.#exported(cells.map(decodedCell));
    const fields = cells.flatMap((_, at) => {
      const name = columns[at] as string;
      const value = this.#value(row, at, name, doubt);
      const isEmpty = (value ?? '').trim() === '';
      // pandas and R number the rows in a first column without a name.
      const isRowNumber = name === '' && at === 0 && /^\d+$/.test(value ?? '');
      if (isRowNumber) doubt(rowNumbersLeftOut);
      else if (name === '' && !isEmpty)
        throw usageError(`column ${at + 1} has a value; give it a name in the header`);
      if (isEmpty && this.#reading.key.includes(name)) throw usageError(`the key ${name} is empty`);
      return name === '' ? [] : [[name, value] as const];
    });
    const source = { dialect, doubt, nulls: this.#nulls };
    const record = this.#reading.types.applyTo(Object.fromEntries(fields), source);
    if (this.#swallowsRow(row)) doubt(`${mergedRows}; ${this.#linesAdvice}`);
    return { record };
  }

  #exported(cells: readonly string[]): CsvRecord {
    const { types, doubt } = this.#reading;
    const { columns, dialect } = this.header;
    // An export marks even the empty name, so pandas or R has added this column.
    const hasRowNumber = this.#headerRow.cells[0] === '' && /^\d+$/.test(cells[0] ?? '');
    if (hasRowNumber) doubt(rowNumbersLeftOut);
    const fields = columns.flatMap((name, at) => {
      if (!cells[at] || (at === 0 && hasRowNumber)) return [];
      return [[name, this.#exportedValue(name, cells[at])] as const];
    });
    const expiry = cells.at(-1);
    return {
      record: types.applyTo(Object.fromEntries(fields), { dialect, doubt }),
      expiresMs: expiry ? (valueOfCell(expiry, expiryColumn) as number) : undefined,
    };
  }

  /** A spreadsheet saves numbers and dates as its region writes them, and may drop apostrophes. */
  #exportedValue(name: string, cell: string): unknown {
    const { types, doubt } = this.#reading;
    const { dialect } = this.header;
    const type = types.typeOf(name);
    if (isShortened(cell, true) || cell.startsWith('{"$number"')) return valueOfCell(cell, name);
    if (type === 'string' && cell !== 'null') return textOfCell(cell);
    if (type !== undefined && /^-?\d/.test(cell)) return cell;
    const isRegional = dialect.delimiter !== ',' || types.hasDecimalComma;
    if (isRegional && /^-?\d+\.\d+$/.test(cell))
      return types.convert(name, 'number', cell, { dialect, doubt });
    return valueOfCell(cell, name);
  }

  #faultOfLength(length: number): string | null {
    if (this.#fits(length)) return null;
    return `the header has ${this.#headerRow.cells.length} cells, and this row has ${length}`;
  }

  #value({ cells, quoted }: CsvRow, at: number, column: string, doubt: Doubt): string | null {
    // The word for null is no value of the other types, so quotes cannot make it one.
    const isText = isTextType(this.#reading.types.typeOf(column) ?? 'string');
    const cell = decodedCell(cells[at] as string);
    const isQuoted = quoted.includes(at);
    if (this.#nulls?.includes(cell) && !(isQuoted && isText)) return null;
    if (isShortened(cell, false)) {
      if (!isText) throw usageError(`${column} is ${cell}, ${shortenedAdvice}`);
      doubt(`${column} has a string such as 1.2E+12, ${shortenedAdvice}`);
    }
    const isEscaped = this.header.dialect.quoting === 'backslash';
    if (isEscaped && cell === '\\N') return null;
    if (this.#nulls === null && !isQuoted && isNullWord(cell) && isText)
      doubt(`${column} has the string ${cell}; ${nullAdvice(cell)}`);
    if (/^'[\d=+-]/.test(cell))
      doubt(`${column} keeps its apostrophe; an export needs its last column, ${expiryColumn}`);
    if (isEscaped) return cell.replace(/\\(.)/gs, (_, next: string) => escapes[next] ?? next);
    if (isQuoted && !this.#isQuotingStated && cell.includes('\\\\'))
      doubt(`${column} keeps a doubled backslash; if Spark wrote the file, add --quoting escaped`);
    if (!this.#mayLackQuoting()) return cell;
    if (!isQuoted && /\\[\\nrt]/.test(cell))
      doubt(`${column} keeps its backslashes; if they are escapes, add --quoting backslash`);
    if (isQuoted && !/["\r\n\t|]/.test(cell))
      doubt(`the quotes around ${column} were removed; ${plainQuotesAdvice}`);
    return cell;
  }

  #mayLackQuoting(): boolean {
    const isDump = dumpDelimiters.includes(this.header.dialect.delimiter);
    return isDump && !this.#isQuotingStated && this.#headerRow.quoted.length === 0;
  }

  /** Unnamed columns at the end may be missing. */
  #fits(length: number): boolean {
    const { columns, isExport } = this.header;
    if (isExport) return length === columns.length + 1;
    return length > columns.findLastIndex((name) => name !== '') && length <= columns.length;
  }

  /** Whether a line that begins within a cell has as many cells as a row. */
  #swallowsRow({ line, lastLine, cells, quoted }: CsvRow): boolean {
    if (lastLine === line) return false;
    const { delimiter } = this.header.dialect;
    return cells.some((cell, at) => {
      // Quotes that join two rows enclose a delimiter, unless a row is one cell.
      if (quoted.includes(at) && !cell.includes(delimiter) && !this.#fits(1)) return false;
      const lines = cell.split(anyLineBreak).slice(1);
      return lines.some((text, number) => {
        const cellsBehind = number === lines.length - 1 ? cells.length - at - 1 : 0;
        return this.#fits(text.split(delimiter).length + cellsBehind);
      });
    });
  }
}

function isBlank(cells: readonly string[]): boolean {
  return cells.every((cell) => /^[ \t]*$/.test(cell));
}

export function locationOf({ line, lastLine }: CsvRow): string {
  return `line ${line}${lastLine > line ? ` to line ${lastLine}` : ''}`;
}
