/** Lines of a stream of bytes, of bounded length, with their numbers. */

/** `number` counts from 1. `fault` continues the sentence "line 4 ...". */
export type TextLine =
  | { readonly kind: 'text'; readonly number: number; readonly text: string }
  | { readonly kind: 'unreadable'; readonly number: number; readonly fault: string };

const newline = 0x0a;

/**
 * Yields the non-empty lines, without `\n`, `\r\n` or a byte-order mark. Invalid UTF-8 is
 * unreadable, and so is a line longer than `bytesMax`.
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
      return { kind: 'text', number, text: decoder.decode(Buffer.concat(parts)).trim() };
    } catch {
      return { kind: 'unreadable', number, fault: 'is no UTF-8; save the file as UTF-8' };
    } finally {
      [parts, bytes] = [[], 0];
    }
  };
  for await (const chunk of chunks) {
    let from = 0;
    for (;;) {
      const end = chunk.indexOf(newline, from);
      const part = chunk.subarray(from, end === -1 ? chunk.length : end);
      if (bytes <= bytesMax && bytes + part.length > bytesMax) {
        const fault = `has more than ${bytesMax} bytes; one entry a line`;
        yield { kind: 'unreadable', number: number + 1, fault };
        parts = [];
      }
      bytes += part.length;
      // Copied, because the source may reuse the chunk.
      if (part.length > 0 && bytes <= bytesMax) parts.push(Uint8Array.from(part));
      if (end === -1) break;
      const line = take();
      if (!isEmpty(line)) yield line;
      from = end + 1;
    }
  }
  const last = take();
  if (!isEmpty(last)) yield last;
}

const isEmpty = (line: TextLine): boolean => line.kind === 'text' && line.text === '';
