/**
 * Splits delimited text into rows of cells. The text has one character for each byte, so that the
 * caller finds invalid UTF-8.
 *
 * Invariant: a broken row costs only its first line. A stray quote may have made it span sound
 * rows, so the next row begins in the line after it.
 */
import { recordTextBytesMax } from './utf8-input.js';

/** `double` is RFC 4180. `backslash` is the text format of PostgreSQL and MySQL. */
export type Quoting = 'double' | 'none' | 'backslash';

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
  /** The row as the input has it, without its last line break. */
  readonly text: string;
  /** Null for a sound row. A broken row has what has arrived of its first line, split plainly. */
  readonly fault: string | null;
}

type RowScan =
  | { readonly kind: 'row'; readonly row: ScannedRow; readonly end: number }
  | { readonly kind: 'broken'; readonly fault: string }
  | { readonly kind: 'incomplete' };

const anyLineBreak = /\r\n?|\n/;
export const plainQuotesAdvice = 'if quotes are plain characters, add --quoting none or backslash';

const strayQuote: RowScan = {
  kind: 'broken',
  fault: `a cell with a quote must be in quotes, and double its own; ${plainQuotesAdvice}`,
};
const openQuote: RowScan = { kind: 'broken', fault: `a quote never ends; ${plainQuotesAdvice}` };
const tooLong: RowScan = {
  kind: 'broken',
  fault: `the row has more than ${recordTextBytesMax} bytes`,
};
const incomplete: RowScan = { kind: 'incomplete' };
const specialCharacters = { double: '"', none: '', backslash: '\\\\' };

/**
 * Double quoting puts a carriage return of a value in quotes, so any line break may end a row. The
 * other formats write it bare, so it ends a row only if it ends the first line in the same way.
 */
export function lineBreakFor(quoting: Quoting, start: string): RegExp {
  const [first] = anyLineBreak.exec(start) ?? [];
  if (quoting === 'double' || first === '\r') return anyLineBreak;
  return first === '\r\n' ? /\r?\n/ : /\n/;
}

export class CsvRows {
  readonly #dialect: CsvDialect;
  readonly #faultOfLines: (row: CsvRow) => string | null;
  readonly #cellEnd: RegExp;
  readonly #lineEnd: RegExp;
  /** The input from the start of the next row. */
  #text = '';
  #line = 1;
  /** The length at which an incomplete row is scanned again. It doubles, which keeps time linear. */
  #awaited = 0;
  /** The text begins within the first line of a broken row. */
  #isSkipping = false;

  /** `faultOfLines` judges each row of several lines. */
  constructor(dialect: CsvDialect, faultOfLines: (row: CsvRow) => string | null = () => null) {
    this.#dialect = dialect;
    this.#faultOfLines = faultOfLines;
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
        yield this.#broken(text, from, scan.fault);
        continue;
      }
      const row = { ...scan.row, line: this.#line, text: text.slice(from, scan.end), fault: null };
      const lines = row.text.split(this.#dialect.lineBreak).length;
      const fault = lines === 1 ? null : this.#faultOfLines(row);
      yield fault === null ? row : this.#broken(text, from, fault);
      if (fault !== null) continue;
      this.#line += lines;
      from = afterBreak(text, scan.end);
    }
    this.#text = this.#text.slice(from);
    this.#awaited = Math.min(2 * this.#text.length, recordTextBytesMax + 1);
  }

  #broken(input: string, from: number, fault: string): CsvRow {
    const text = input.slice(from, find(this.#lineEnd, input, from));
    const cells = text.split(this.#dialect.delimiter);
    this.#isSkipping = true;
    return { line: this.#line++, text, fault, cells, quoted: [], isSpaced: false };
  }

  #scan(text: string, from: number, isLast: boolean): RowScan {
    const { delimiter, isSpaced, quoting } = this.#dialect;
    const row: ScannedRow = { cells: [], quoted: [], isSpaced: true };
    for (let start = from; ; ) {
      let end: number;
      if (quoting === 'double' && text[start] === '"') {
        end = afterClosingQuote(text, start);
        if (end < 0) return isLast ? openQuote : incomplete;
        row.quoted.push(row.cells.length);
        row.cells.push(text.slice(start + 1, end - 1).replaceAll('""', '"'));
      } else {
        end = this.#plainCellEnd(text, start);
        row.cells.push(text.slice(start, end));
      }
      const next = text[end];
      if (next === undefined) return isLast ? { kind: 'row', row, end } : incomplete;
      if (next === '\r' || next === '\n') return { kind: 'row', row, end };
      if (next !== delimiter) return strayQuote;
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
function afterClosingQuote(text: string, opening: number): number {
  let quote = text.indexOf('"', opening + 1);
  while (quote >= 0 && text[quote + 1] === '"') quote = text.indexOf('"', quote + 2);
  return quote < 0 ? -1 : quote + 1;
}
