/** The input of an import as UTF-8, and a look at its beginning. */
import { KiB, MiB, usageError } from '../../../../runtime/base/index.ts';

/** Can be iterated once. A chunk is valid until the next one is requested. */
export type InputChunks = AsyncIterable<Uint8Array>;

export interface PeekedInput {
  /** The first 64 KiB, without a byte order mark. It may end within a character. */
  readonly head: Buffer;
  /** The input from an offset in `head`. */
  readonly from: (offset: number) => InputChunks;
}

/** A record has at most 1 MiB, and JSON may take six characters for a byte. */
export const recordTextBytesMax = 32 * MiB;
export const headBytesMax = 64 * KiB;
export const charsetAdvice =
  'save the file as UTF-8, or give --charset, such as windows-1252 or utf-16';

export async function peek(input: InputChunks): Promise<PeekedInput> {
  const iterator = input[Symbol.asyncIterator]();
  let read = Buffer.alloc(0);
  while (read.length < headBytesMax) {
    const { done, value } = await iterator.next();
    if (done === true) break;
    read = Buffer.concat([read, value]);
  }
  if (read.toString('utf8', 0, 3) === '\ufeff') read = read.subarray(3);
  const from = async function* (offset: number) {
    yield read.subarray(offset);
    yield* { [Symbol.asyncIterator]: () => iterator };
  };
  return { head: read.subarray(0, headBytesMax), from };
}

/**
 * The readers check UTF-8 record by record, to name the line. So UTF-8 passes unchanged, and the
 * decoder's replacement character becomes a byte that is invalid in UTF-8.
 */
export async function* asUtf8(input: InputChunks, charset: string | null): InputChunks {
  if (charset === null || /^utf-?8$/i.test(charset)) return yield* input;
  // The code pages of Node.js lack characters, such as most syllables of windows-949.
  const { encodingExists, getDecoder } = await import('iconv-lite');
  if (!encodingExists(charset))
    throw usageError(`--charset ${charset} is unknown; give one such as windows-1252 or shift_jis`);
  const decoder = getDecoder(charset);
  const marked = (text = '') =>
    Buffer.from(Buffer.from(text).toString('latin1').replaceAll('\xef\xbf\xbd', '\xff'), 'latin1');
  for await (const chunk of input) yield marked(decoder.write(chunk));
  yield marked(decoder.end());
}
