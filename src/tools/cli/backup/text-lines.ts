/** Lines of a stream of bytes, of bounded length, with their numbers. */
import { isUtf8 } from 'node:buffer';
import split from 'split2';
import { latin1 } from '../../../runtime/base/index.ts';
import { parsedChunks } from '../common/parsed-chunks.ts';

/**
 * `number` counts from 1. `fault` continues the sentence "line 4 ...". An unreadable line is whole,
 * with one character for each byte. A broken one has no known end, so nothing follows it.
 */
export type TextLine =
  | { readonly kind: 'text'; readonly number: number; readonly text: string }
  | {
      readonly kind: 'unreadable';
      readonly number: number;
      readonly fault: string;
      readonly text: string;
    }
  | { readonly kind: 'broken'; readonly number: number; readonly fault: string };

export const syntaxAdvice = 'check its double quotes, commas and brackets';

/** Takes one character for each byte. Null for invalid UTF-8. */
export function utf8Text(bytes: string): string | null {
  if (!/[\x80-\xff]/.test(bytes)) return bytes;
  const buffer = Buffer.from(bytes, 'latin1');
  return isUtf8(buffer) ? buffer.toString() : null;
}

/** Takes one character for each byte. Trims white space and a byte order mark. */
export function textLine(number: number, bytes: string): TextLine {
  const text = utf8Text(bytes)?.trim();
  if (text === undefined) return { kind: 'unreadable', number, fault: 'is no UTF-8', text: bytes };
  return { kind: 'text', number, text };
}

/** Yields the lines that are not empty. */
export async function* textLines(
  chunks: AsyncIterable<Uint8Array>,
  bytesMax: number,
): AsyncGenerator<TextLine> {
  const lines: TextLine[] = [];
  let number = 0;
  const collect = (bytes: string): void => {
    const line = textLine(++number, bytes);
    if (line.kind !== 'text' || line.text !== '') lines.push(line);
  };
  const splitter = split('\n', collect, { maxLength: bytesMax });
  try {
    // As bytes, split2 would replace invalid UTF-8.
    for await (const _ of parsedChunks(chunks, splitter, latin1)) yield* lines.splice(0);
  } catch (error) {
    if (error !== splitter.errored) throw error;
    yield { kind: 'broken', number: number + 1, fault: `has more than ${bytesMax} bytes` };
  }
}
