/**
 * Reads the rows of CSV with csv-parse. A cell has one character for each byte, so that the caller
 * finds invalid UTF-8.
 *
 * Invariant: no row follows broken quoting, since the next lines may be the text of a cell.
 */
import { CsvError, type InfoField, type Options, parse } from 'csv-parse';
import { usageError } from '../../../../runtime/base/index.ts';
import { parsedChunks } from '../../common/parsed-chunks.ts';
import { type InputChunks, recordTextBytesMax } from './utf8-input.ts';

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
}

export interface CsvRow {
  readonly line: number;
  lastLine: number;
  /** Without their quotes. With the quoting `backslash`, they keep their escapes. */
  readonly cells: string[];
  /** The indexes of the cells that were in quotes. */
  readonly quoted: number[];
  bytes: number;
}

export const anyLineBreak = /\r\n?|\n/g;
export const plainQuotesAdvice = 'if quotes are plain characters, add --quoting none or backslash';
export const escapedQuotesAdvice = 'if a backslash precedes each quote, add --quoting escaped';

const faults: Partial<Record<CsvError['code'], string>> = {
  CSV_QUOTE_NOT_CLOSED: `a quote never ends; ${plainQuotesAdvice}`,
  CSV_MAX_RECORD_SIZE: `the row has more than ${recordTextBytesMax} bytes`,
};
const endsWithEscape = /(?<!\\)(?:\\\\)*\\$/;
/** Formats without quotes write the carriage return of a value bare. */
const lineEnds = { quoted: ['\r\n', '\n', '\r'], bare: ['\r\n', '\n'] };

export function parserOptions({ delimiter, isSpaced, quoting }: CsvDialect): Options {
  const ends = lineEnds[hasQuotes(quoting) ? 'quoted' : 'bare'];
  return {
    encoding: 'latin1',
    delimiter: isSpaced ? [`${delimiter} `, delimiter] : delimiter,
    // A file that was appended to another brings its byte order mark.
    record_delimiter: [...ends.map((end) => `${end}\xef\xbb\xbf`), ...ends],
    quote: hasQuotes(quoting) ? '"' : false,
    escape: quoting === 'escaped' ? '\\' : '"',
    relax_column_count: true,
  };
}

/** Throws THEMIS_USAGE for broken quoting, after it has yielded the rows before it. */
export async function* csvRows(
  chunks: InputChunks,
  dialect: CsvDialect,
  firstLine: number,
): AsyncGenerator<CsvRow> {
  const collector = new RowCollector(dialect, firstLine);
  const parser = parse({
    ...parserOptions(dialect),
    raw: dialect.quoting === 'escaped' || dialect.quoting === 'backslash',
    max_record_size: recordTextBytesMax,
    cast: (cell, field) => collector.add(cell, field),
  });
  const { rows } = collector;
  try {
    // The parser keeps a part of each chunk. The last row may lack cells until the next one begins.
    for await (const _ of parsedChunks(chunks, parser, Buffer.from))
      yield* rows.splice(0, rows.length - 1);
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    const line = error['index'] === 0 ? collector.nextLine : rows.pop()?.line;
    yield* rows;
    throw usageError(`line ${line}: ${faultOf(error, dialect.quoting)}`);
  }
  yield* rows;
}

function faultOf({ code }: CsvError, quoting: Quoting): string {
  const rule =
    quoting === 'escaped'
      ? 'escape its own; if it doubles them, use --quoting double'
      : `double its own; ${escapedQuotesAdvice}`;
  return faults[code] ?? `a cell with a quote must be in quotes, and ${rule}; ${plainQuotesAdvice}`;
}

/** The parser's records do not show which cells had quotes, and it counts a quoted CRLF twice. */
class RowCollector {
  readonly rows: CsvRow[] = [];
  nextLine: number;
  readonly #dialect: CsvDialect;
  /** The delimiter or line break after the last cell, if a backslash has escaped it. */
  #escaped = '';
  #rawLength = 0;

  constructor(dialect: CsvDialect, firstLine: number) {
    this.#dialect = dialect;
    this.nextLine = firstLine;
  }

  add(parsed: string, field: InfoField): null {
    const { quoting } = this.#dialect;
    const isFirst = field.index === 0;
    const cell = quoting === 'escaped' ? this.#withBackslashes(parsed, field) : parsed;
    if (isFirst && this.#escaped === '') {
      const line = this.nextLine;
      this.rows.push({ line, lastLine: 0, cells: [], quoted: [], bytes: 0 });
    }
    const row = this.rows.at(-1) as CsvRow;
    if (isFirst) this.nextLine++;
    if (field.quoting) {
      row.quoted.push(row.cells.length);
      this.nextLine += cell.match(anyLineBreak)?.length ?? 0;
    }
    const begun = this.#escaped && row.cells.pop() + this.#escaped;
    row.cells.push(begun + cell);
    row.lastLine = this.nextLine - 1;
    row.bytes += cell.length + 1;
    if (row.bytes > recordTextBytesMax) throw new CsvError('CSV_MAX_RECORD_SIZE', '');
    const isContinued = quoting === 'backslash' && endsWithEscape.test(cell);
    // The raw text ends with the first character after the cell.
    this.#escaped = isContinued ? String(field.raw).slice(-1).replace('\r', '\r\n') : '';
    return null;
  }

  /** Within quotes, the parser drops the backslash before any character, as in `C:\new`. */
  #withBackslashes(parsed: string, { index, quoting, raw = '' }: InfoField): string {
    const source = raw.slice(index === 0 ? 0 : this.#rawLength);
    this.#rawLength = raw.length;
    if (!quoting) return parsed;
    const inner = source.slice(source.indexOf('"') + 1, source.lastIndexOf('"'));
    return inner.replace(/\\(["\\\r\n])/g, '$1');
  }
}
