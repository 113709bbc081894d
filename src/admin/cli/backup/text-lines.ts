/** Lines of a stream of bytes, of bounded length, with their numbers. */
import { ThemisError } from '../../../base/index.js';

export interface TextLine {
  /** From 1. */
  readonly number: number;
  readonly text: string;
}

const newline = 0x0a;

/**
 * Yields the non-empty lines, without `\n`, `\r\n` or a byte-order mark. Throws THEMIS_USAGE for
 * invalid UTF-8, and for a line longer than `bytesMax`.
 */
export async function* textLines(
  chunks: AsyncIterable<Uint8Array>,
  bytesMax: number,
): AsyncGenerator<TextLine> {
  const decoder = new TextDecoder('utf-8', { fatal: true });
  let [number, parts, bytes] = [0, [] as Uint8Array[], 0];
  const take = (): TextLine => {
    number++;
    try {
      return { number, text: decoder.decode(Buffer.concat(parts)).trim() };
    } catch {
      throw new ThemisError('THEMIS_USAGE', `line ${number} is no UTF-8; save the file as UTF-8`);
    } finally {
      [parts, bytes] = [[], 0];
    }
  };
  for await (const chunk of chunks) {
    let from = 0;
    for (;;) {
      const end = chunk.indexOf(newline, from);
      const part = chunk.subarray(from, end === -1 ? chunk.length : end);
      bytes += part.length;
      if (bytes > bytesMax) {
        const message = `line ${number + 1} has more than ${bytesMax} bytes; one entry a line`;
        throw new ThemisError('THEMIS_USAGE', message);
      }
      // Copied, because the source may reuse the chunk.
      if (part.length > 0) parts.push(Uint8Array.from(part));
      if (end === -1) break;
      const line = take();
      if (line.text !== '') yield line;
      from = end + 1;
    }
  }
  const last = take();
  if (last.text !== '') yield last;
}
