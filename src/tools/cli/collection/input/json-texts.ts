/**
 * Splits a JSON array of objects, or a series of objects, at constant memory. It only finds where
 * each object ends. `JSON.parse` checks the text, in which long integers still have all digits.
 */
import { isUtf8 } from 'node:buffer';
import { bufferOf, usageError } from '../../../../runtime/base/index.js';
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

/** Yields each object with the number of its first line. Throws THEMIS_USAGE. */
export async function* jsonTexts(chunks: InputChunks): AsyncGenerator<TextLine> {
  const splitter = new ObjectSplitter();
  for await (const chunk of chunks) yield* splitter.split(bufferOf(chunk).toString('latin1'));
  splitter.end();
}

class ObjectSplitter {
  #state: OuterState = 'series';
  #line = 1;
  #firstLine = 1;
  #depth = 0;
  #isInString = false;
  #isEscaped = false;
  /** The part of the current object that came in earlier chunks. */
  #begun = '';

  /** Takes one character for each byte. */
  *split(chunk: string): Generator<TextLine> {
    let from = 0;
    for (let at = 0; at < chunk.length; at++) {
      const character = chunk.charAt(at);
      if (character === '\n') this.#line++;
      if (this.#depth === 0) {
        this.#between(character);
        from = at;
      } else if (this.#endsObject(character)) yield this.#take(chunk.slice(from, at + 1));
    }
    if (this.#depth > 0) this.#begun += chunk.slice(from);
    if (this.#begun.length <= recordTextBytesMax) return;
    throw usageError(
      `line ${this.#firstLine} begins a record of more than ${recordTextBytesMax} bytes`,
    );
  }

  end(): void {
    if (this.#depth === 0 && this.#state === 'series') return;
    throw usageError(`the JSON is cut off or malformed from line ${this.#firstLine} on`);
  }

  #between(character: string): void {
    if (' \t\r\n'.includes(character)) return;
    const allowed = transitions[this.#state];
    const next = allowed[character];
    if (next === undefined) {
      const wanted = Object.keys(allowed).join(' or ');
      throw usageError(
        `line ${this.#line} has ${JSON.stringify(character)} in place of ${wanted}; give a JSON array of objects`,
      );
    }
    this.#state = next;
    this.#firstLine = this.#line;
    if (character === '{') this.#depth = 1;
  }

  #endsObject(character: string): boolean {
    if (this.#isEscaped) this.#isEscaped = false;
    else if (character === '"') this.#isInString = !this.#isInString;
    else if (this.#isInString) this.#isEscaped = character === '\\';
    else if (character === '{') this.#depth++;
    else if (character === '}') this.#depth--;
    return this.#depth === 0;
  }

  #take(end: string): TextLine {
    const bytes = Buffer.from(this.#begun + end, 'latin1');
    const number = this.#firstLine;
    this.#begun = '';
    if (isUtf8(bytes)) return { kind: 'text', number, text: bytes.toString() };
    return { kind: 'unreadable', number, fault: `is no UTF-8; ${charsetAdvice}` };
  }
}
