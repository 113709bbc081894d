/**
 * Splits a JSON array of objects, or a series of objects, at constant memory. It only finds where
 * each object ends. `JSON.parse` checks the text, in which long integers still have all digits.
 *
 * After broken syntax, the next record is an object that begins a line and is indented no deeper
 * than the last record. In the line of the last record, it is an object after a comma.
 */
import { isUtf8 } from 'node:buffer';
import { bufferOf } from '../../../../runtime/base/index.js';
import type { TextLine } from '../../backup/text-lines.js';
import { charsetAdvice, type InputChunks, recordTextBytesMax } from './utf8-input.js';

type OuterState = 'series' | 'arrayStart' | 'afterElement' | 'afterComma';

/** The characters that may come between objects, with the state after each. */
const transitions: Record<OuterState, Partial<Record<string, OuterState>>> = {
  series: { '{': 'series', '[': 'arrayStart' },
  arrayStart: { '{': 'afterElement', ']': 'series' },
  afterElement: { ',': 'afterComma', ']': 'series' },
  afterComma: { '{': 'afterElement' },
};

interface OpenRecord {
  readonly kind: 'record';
  objects: number;
  arrays: number;
  string: 'outside' | 'inside' | 'escaped';
  /** The part that came in earlier chunks. */
  begun: string;
}

type SplitMode =
  | OpenRecord
  | { readonly kind: 'between' }
  | { readonly kind: 'skipping'; readonly line: number; readonly fault: string };

/** Yields each object, and each stretch of broken syntax, with the number of its first line. */
export async function* jsonTexts(chunks: InputChunks): AsyncGenerator<TextLine> {
  const splitter = new ObjectSplitter();
  for await (const chunk of chunks) yield* splitter.split(bufferOf(chunk).toString('latin1'));
  yield* splitter.end();
}

class ObjectSplitter {
  #state: OuterState = 'series';
  #mode: SplitMode = { kind: 'between' };
  #line = 1;
  #column = 0;
  /** The last character that is no white space, and its line. */
  #previous = '';
  #previousLine = 0;
  /** Where the last record has begun. */
  #recordLine = 1;
  #recordColumn = Number.POSITIVE_INFINITY;

  /** Takes one character for each byte. */
  *split(chunk: string): Generator<TextLine> {
    let from = 0;
    for (let at = 0; at < chunk.length; at++) {
      const character = chunk.charAt(at);
      const isSpace = ' \t\r\n'.includes(character);
      const record = this.#mode;
      if (record.kind === 'record' && this.#breaks(record, character))
        this.#skip(this.#recordLine, 'begins a record that does not end');
      if (this.#mode.kind === 'record') {
        if (endsObject(this.#mode, character))
          yield this.#take(this.#mode.begun + chunk.slice(from, at + 1));
      } else if (!isSpace) {
        yield* this.#outside(character);
        from = at;
      }
      if (!isSpace) {
        this.#previous = character;
        this.#previousLine = this.#line;
      }
      this.#column = character === '\n' ? 0 : this.#column + 1;
      if (character === '\n') this.#line++;
    }
    if (this.#mode.kind !== 'record') return;
    this.#mode.begun += chunk.slice(from);
    if (this.#mode.begun.length > recordTextBytesMax)
      this.#skip(this.#recordLine, `begins a record of more than ${recordTextBytesMax} bytes`);
  }

  *end(): Generator<TextLine> {
    if (this.#mode.kind === 'skipping') yield this.#skipped(this.#mode);
    else if (this.#mode.kind === 'record' || this.#state !== 'series') {
      const fault = 'begins JSON that is cut off or malformed';
      yield { kind: 'unreadable', number: this.#recordLine, fault };
    }
  }

  /** No valid JSON has a line break in a string, or an object in place of a field's name. */
  #breaks({ string, arrays }: OpenRecord, character: string): boolean {
    if (string !== 'outside') return character === '\n';
    return character === '{' && arrays === 0 && this.#previous !== ':' && this.#isOutdented();
  }

  #isOutdented(): boolean {
    return this.#previousLine < this.#line && this.#column <= this.#recordColumn;
  }

  *#outside(character: string): Generator<TextLine> {
    const allowed = transitions[this.#state];
    if (this.#mode.kind === 'between' && allowed[character] === undefined) {
      const wanted = Object.keys(allowed).join(' or ');
      const found = `has ${JSON.stringify(character)} in place of ${wanted}`;
      this.#skip(this.#line, `${found}; give a JSON array of objects`);
    }
    if (this.#mode.kind === 'skipping') {
      const isNextInLine = this.#line === this.#recordLine && this.#previous === ',';
      if (character !== '{' || !(isNextInLine || this.#isOutdented())) return;
      yield this.#skipped(this.#mode);
      if (this.#state !== 'series') this.#state = 'afterElement';
    } else this.#state = allowed[character] as OuterState;
    if (character !== '{') return;
    this.#mode = { kind: 'record', objects: 1, arrays: 0, string: 'outside', begun: '' };
    this.#recordLine = this.#line;
    this.#recordColumn = this.#column;
  }

  #skip(line: number, fault: string): void {
    this.#mode = { kind: 'skipping', line, fault };
  }

  #skipped({ line, fault }: { readonly line: number; readonly fault: string }): TextLine {
    const extent = this.#previousLine > line ? ` (up to line ${this.#previousLine})` : '';
    return { kind: 'unreadable', number: line, fault: fault + extent };
  }

  #take(text: string): TextLine {
    const bytes = Buffer.from(text, 'latin1');
    const number = this.#recordLine;
    this.#mode = { kind: 'between' };
    if (isUtf8(bytes)) return { kind: 'text', number, text: bytes.toString() };
    return { kind: 'unreadable', number, fault: `is no UTF-8; ${charsetAdvice}` };
  }
}

function endsObject(record: OpenRecord, character: string): boolean {
  if (record.string === 'escaped') record.string = 'inside';
  else if (character === '"') record.string = record.string === 'inside' ? 'outside' : 'inside';
  else if (record.string === 'inside') record.string = character === '\\' ? 'escaped' : 'inside';
  else if (character === '{') record.objects++;
  else if (character === '}') record.objects--;
  else if (character === '[') record.arrays++;
  else if (character === ']') record.arrays--;
  return record.objects === 0;
}
