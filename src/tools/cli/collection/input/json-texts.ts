/**
 * Splits a JSON array, or a series of objects, at constant memory. @streamparser/json checks the
 * syntax and locates each record. `JSON.parse` reads the record's text, which has all its digits.
 */
import { JSONParser, type ParsedTokenInfo, TokenType } from '@streamparser/json';
import { isThemisError, latin1, usageError } from '../../../../runtime/base/index.ts';
import { syntaxAdvice, type TextLine, textLine } from '../../backup/text-lines.ts';
import { depthMax } from './json-record.ts';
import { charsetAdvice, type InputChunks, recordTextBytesMax } from './utf8-input.ts';

/** Yields each record with the number of its first line. Broken syntax ends the series. */
export async function* jsonTexts(chunks: InputChunks): AsyncGenerator<TextLine> {
  const finder = new RecordFinder();
  for await (const chunk of chunks) if (!(yield* finder.read(chunk))) return;
  yield* finder.read(null);
}

class RecordFinder {
  /** With no path, it builds no value. */
  readonly #parser = new JSONParser({ paths: [], keepStack: false, separator: '' });
  readonly #found: TextLine[] = [];
  /** The input from the last token that is outside a record or begins one, a character a byte. */
  #bytes = '';
  /** Where `#bytes` begins. */
  #offset = 0;
  #line = 1;
  #depth = 0;
  /** 1 within an array of records. */
  #recordDepth = 0;

  constructor() {
    this.#parser.onToken = (token) => this.#take(token);
  }

  /** Takes null at the end of the input. Returns whether the syntax is sound so far. */
  *read(chunk: Uint8Array | null): Generator<TextLine, boolean> {
    try {
      this.#bytes += chunk === null ? '' : latin1(chunk);
      if (chunk === null) this.#parser.end();
      else this.#parser.write(chunk);
      if (this.#bytes.length > recordTextBytesMax)
        throw usageError(`a record has more than ${recordTextBytesMax} bytes`);
    } catch (error) {
      // The parser decodes strings with a TextDecoder.
      const advice = error instanceof TypeError ? charsetAdvice : syntaxAdvice;
      const cause = isThemisError(error) ? error.message : advice;
      const fault = `has JSON that is ${chunk === null ? 'cut off' : `malformed; ${cause}`}`;
      this.#found.push({ kind: 'broken', number: this.#line, fault });
    }
    const isSound = this.#found.at(-1)?.kind !== 'broken';
    yield* this.#found.splice(0);
    return isSound;
  }

  #take({ token, offset, value }: ParsedTokenInfo): void {
    const opens = token === TokenType.LEFT_BRACE || token === TokenType.LEFT_BRACKET;
    const closes = token === TokenType.RIGHT_BRACE || token === TokenType.RIGHT_BRACKET;
    if (this.#depth === 0) this.#recordDepth = token === TokenType.LEFT_BRACKET ? 1 : 0;
    if (this.#depth <= this.#recordDepth) this.#moveTo(offset);
    if (opens && ++this.#depth > depthMax) throw usageError('it is nested too deeply');
    if (closes) this.#depth--;
    if (opens || this.#depth !== this.#recordDepth || token === TokenType.COMMA) return;
    // A value that is no object is passed on, to be refused as a record.
    const text = closes ? this.#bytes.slice(0, offset + 1 - this.#offset) : JSON.stringify(value);
    this.#found.push(textLine(this.#line, closes ? text : latin1(Buffer.from(text))));
  }

  #moveTo(offset: number): void {
    this.#line += this.#bytes.slice(0, offset - this.#offset).split('\n').length - 1;
    this.#bytes = this.#bytes.slice(offset - this.#offset);
    this.#offset = offset;
  }
}
