/**
 * Splits delimited text into rows of cells. The text has one character for each byte, so that the
 * caller finds invalid UTF-8.
 *
 * Invariants:
 * - Lines that are well-formed and fit the header are one row, whatever their cells contain.
 * - Any other span of lines is broken, and costs only its first line, since a stray quote may have
 *   joined sound rows. Its other lines may also be the text of a cell, so their rows are marked.
 */
import { recordTextBytesMax } from './utf8-input.js';

/**
 * `double` is RFC 4180, and `escaped` the same with `\"` for a quote, as Spark writes it.
 * `backslash` is the text format of PostgreSQL and MySQL.
 */
export type Quoting = 'double' | 'escaped' | 'none' | 'backslash';

export function hasQuotes(quoting: Quoting): boolean {
  return quoting === 'double' || quoting === 'escaped';
}

export interface CsvDialect {
  readonly delimiter: string;
  /** One space after a delimiter is no part of the cell. */
  readonly isSpaced: boolean;
  readonly quoting: Quoting;
  readonly lineBreak: RegExp;
}

interface ScannedRow {
  /** Without their quotes, but with their backslashes. */
  readonly cells: string[];
  /** The indexes of the cells that were in quotes. */
  readonly quoted: number[];
  /** Whether a space follows each delimiter. */
  isSpaced: boolean;
}

export interface CsvRow extends Readonly<ScannedRow> {
  readonly line: number;
  readonly lastLine: number;
  /** The row begins within the span of a broken row. */
  readonly isRecovered: boolean;
  /** The row as the input has it, without its last line break. */
  readonly text: string;
  /** Null for a sound row. A broken row has what has arrived of its first line, split plainly. */
  readonly fault: string | null;
}

interface TableShape {
  /** The rows up to this line are not judged. */
  readonly headerLine: number;
  /** Judges each well-formed row of several lines. Null if it fits the header. */
  readonly faultOfLines: (row: CsvRow) => string | null;
}

/** The `end` of a broken span is infinite if it is unknown. */
type RowScan =
  | { readonly kind: 'row'; readonly row: ScannedRow; readonly end: number }
  | { readonly kind: 'broken'; readonly fault: string; readonly end: number }
  | { readonly kind: 'incomplete' };

const anyLineBreak = /\r\n?|\n/;
export const plainQuotesAdvice = 'if quotes are plain characters, add --quoting none or backslash';

const strayQuote =
  'a cell with a quote must be in quotes, and double its own; add --quoting escaped if a ' +
  `backslash precedes them; ${plainQuotesAdvice}`;
const openQuote = `a quote never ends; ${plainQuotesAdvice}`;
const tooLong: RowScan = {
  kind: 'broken',
  fault: `the row has more than ${recordTextBytesMax} bytes`,
  end: Infinity,
};
const anyShape: TableShape = { headerLine: 0, faultOfLines: () => null };
const incomplete: RowScan = { kind: 'incomplete' };
const specialCharacters = { double: '"', escaped: '"', none: '', backslash: '\\\\' };

/**
 * Double quoting puts a carriage return of a value in quotes, so any line break may end a row. The
 * other formats write it bare, so it ends a row only if it ends the first line in the same way.
 */
export function lineBreakFor(quoting: Quoting, start: string): RegExp {
  const [first] = anyLineBreak.exec(start) ?? [];
  if (hasQuotes(quoting) || first === '\r') return anyLineBreak;
  return first === '\r\n' ? /\r?\n/ : /\n/;
}

export class CsvRows {
  readonly #dialect: CsvDialect;
  readonly #shape: TableShape;
  readonly #cellEnd: RegExp;
  readonly #lineEnd: RegExp;
  /** The input from the start of the next row. */
  #text = '';
  #line = 1;
  /** The length at which an incomplete row is scanned again. It doubles, which keeps time linear. */
  #awaited = 0;
  /** The text begins within the first line of a broken row. */
  #isSkipping = false;
  /** The last line that a broken row has spanned. */
  #brokenUpTo = 0;

  constructor(dialect: CsvDialect, shape = anyShape) {
    this.#dialect = dialect;
    this.#shape = shape;
    const delimiter = `\\x${Buffer.from(dialect.delimiter).toString('hex')}`;
    const { source } = dialect.lineBreak;
    this.#cellEnd = new RegExp(
      `[${delimiter}${specialCharacters[dialect.quoting]}]|${source}`,
      'g',
    );
    this.#lineEnd = new RegExp(source, 'g');
  }

  *split(chunk: string, isLast: boolean): Generator<CsvRow> {
    this.#text += chunk;
    if (this.#text.length < this.#awaited && !isLast) return;
    // A line feed may follow in the next chunk.
    const text = !isLast && this.#text.endsWith('\r') ? this.#text.slice(0, -1) : this.#text;
    let from = 0;
    while (from < text.length) {
      if (this.#isSkipping) {
        const end = find(this.#lineEnd, text, from);
        this.#isSkipping = end === text.length;
        from = afterBreak(text, end);
        continue;
      }
      let scan = this.#scan(text, from, isLast);
      if (scan.kind === 'incomplete' && text.length - from > recordTextBytesMax) scan = tooLong;
      if (scan.kind === 'incomplete') break;
      if (scan.kind === 'broken') {
        yield this.#broken(text, from, scan.end, scan.fault);
        continue;
      }
      const row = this.#row(scan.row, text.slice(from, scan.end), null);
      const isJudged = row.lastLine > row.line && row.line > this.#shape.headerLine;
      const fault = isJudged ? this.#shape.faultOfLines(row) : null;
      yield fault === null ? row : this.#broken(text, from, scan.end, fault);
      if (fault !== null) continue;
      this.#line = row.lastLine + 1;
      from = afterBreak(text, scan.end);
    }
    this.#text = this.#text.slice(from);
    this.#awaited = Math.min(2 * this.#text.length, recordTextBytesMax + 1);
  }

  #row(scanned: ScannedRow, text: string, fault: string | null): CsvRow {
    const line = this.#line;
    const isRecovered = line <= this.#brokenUpTo;
    return { ...scanned, line, lastLine: this.#lastLine(text), isRecovered, text, fault };
  }

  #lastLine(span: string): number {
    return this.#line + span.split(this.#dialect.lineBreak).length - 1;
  }

  #broken(input: string, from: number, end: number, fault: string): CsvRow {
    const text = input.slice(from, find(this.#lineEnd, input, from));
    const cells = text.split(this.#dialect.delimiter);
    const row = this.#row({ cells, quoted: [], isSpaced: false }, text, fault);
    const last = end === Infinity ? end : this.#lastLine(input.slice(from, end));
    if (row.line > this.#shape.headerLine) this.#brokenUpTo = Math.max(this.#brokenUpTo, last);
    this.#isSkipping = true;
    this.#line++;
    return row;
  }

  #scan(text: string, from: number, isLast: boolean): RowScan {
    const { delimiter, isSpaced, quoting } = this.#dialect;
    const row: ScannedRow = { cells: [], quoted: [], isSpaced: true };
    let fault: string | null = null;
    for (let start = from; ;) {
      let end: number;
      if (hasQuotes(quoting) && text[start] === '"') {
        end = afterClosingQuote(text, start, quoting);
        if (end < 0 && !isLast) return incomplete;
        if (end < 0) return { kind: 'broken', fault: fault ?? openQuote, end: Infinity };
        row.quoted.push(row.cells.length);
        row.cells.push(unquoted(text.slice(start + 1, end - 1), quoting));
      } else {
        end = this.#plainCellEnd(text, start);
        row.cells.push(text.slice(start, end));
      }
      while (end < text.length && !`${delimiter}\r\n`.includes(text.charAt(end))) {
        fault = strayQuote;
        // The scan goes on to the end of the span. Within a span, that would take quadratic time.
        if (this.#line <= this.#brokenUpTo) return { kind: 'broken', fault, end };
        end = this.#plainCellEnd(text, end + 1);
      }
      if (end === text.length && !isLast) return incomplete;
      if (text[end] !== delimiter)
        return fault === null ? { kind: 'row', row, end } : { kind: 'broken', fault, end };
      const hasSpace = text[end + 1] === ' ';
      row.isSpaced &&= hasSpace;
      start = end + (isSpaced && hasSpace ? 2 : 1);
    }
  }

  #plainCellEnd(text: string, start: number): number {
    let end = find(this.#cellEnd, text, start);
    if (this.#dialect.quoting !== 'backslash') return end;
    while (text[end] === '\\') end = find(this.#cellEnd, text, end + 2);
    return end;
  }
}

/** The index of the next match of the global pattern, or else the text's length. */
function find(pattern: RegExp, text: string, from: number): number {
  pattern.lastIndex = from;
  return pattern.exec(text)?.index ?? text.length;
}

function afterBreak(text: string, at: number): number {
  return Math.min(text.length, at + (text.startsWith('\r\n', at) ? 2 : 1));
}

/** -1 if the text has no closing quote. */
function afterClosingQuote(text: string, opening: number, quoting: Quoting): number {
  const special = quoting === 'escaped' ? /["\\]/g : /"/g;
  let at = find(special, text, opening + 1);
  while (text[at] === '\\' || (quoting === 'double' && text.startsWith('""', at)))
    at = find(special, text, at + 2);
  return at < text.length ? at + 1 : -1;
}

function unquoted(cell: string, quoting: Quoting): string {
  return quoting === 'escaped' ? cell.replace(/\\(["\\\n])/g, '$1') : cell.replaceAll('""', '"');
}
