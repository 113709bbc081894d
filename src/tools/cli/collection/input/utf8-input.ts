/** The input of an import as UTF-8, and a look at its beginning. */
import { TextDecoder } from 'node:util';
import { KiB, MiB, usageError } from '../../../../runtime/base/index.js';

/** Can be iterated once. A chunk is valid until the next one is requested. */
export type InputChunks = AsyncIterable<Uint8Array>;

/** A record has at most 1 MiB, and JSON may take six characters for a byte. */
export const recordTextBytesMax = 32 * MiB;
export const charsetAdvice = 'save the file as UTF-8, or give --charset, such as windows-1252';

const headBytesMax = 64 * KiB;
const byteOrderMarks = { efbbbf: 'utf-8', fffe: 'utf-16le', feff: 'utf-16be' };
/** The beginnings of zip (xlsx, ods), xls and gzip. */
const packedStart = /^(?:504b0304|d0cf11e0|1f8b)/;

/** Reads the first bytes, up to 64 KiB. `chunks` has the whole input. */
export async function peek(
  input: InputChunks,
  isEnough: (head: Buffer) => boolean,
): Promise<{ head: Buffer; chunks: InputChunks }> {
  const iterator = input[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < headBytesMax && !isEnough(head)) {
    const { done, value } = await iterator.next();
    if (done === true) break;
    head = Buffer.concat([head, value]);
  }
  const chunks = async function* () {
    yield head;
    yield* { [Symbol.asyncIterator]: () => iterator };
  };
  return { head: head.subarray(0, headBytesMax), chunks: chunks() };
}

/** A byte order mark goes before `charset`. UTF-8 stays unchecked, so that its reader names the line. */
export async function asUtf8(input: InputChunks, charset: string | null): Promise<InputChunks> {
  const given = encodingNamed(charset ?? 'utf-8');
  const { head, chunks } = await peek(input, ({ length }) => length >= 4);
  const start = head.toString('hex', 0, 4);
  if (packedStart.test(start))
    throw usageError('the input is a workbook or compressed; save it as CSV, or unpack it');
  const [mark = '', marked] =
    Object.entries(byteOrderMarks).find(([hex]) => start.startsWith(hex)) ?? [];
  const encoding = marked ?? given;
  if (encoding !== 'utf-8') return transcoded(chunks, encoding);
  if (head.subarray(0, 4).includes(0))
    throw usageError('the input is no UTF-8; for UTF-16, give --charset utf-16le');
  return withoutStart(chunks, mark.length / 2);
}

function encodingNamed(charset: string): string {
  try {
    return new TextDecoder(charset).encoding;
  } catch {
    throw usageError(`--charset ${charset} is unknown; give one such as windows-1252 or shift_jis`);
  }
}

async function* withoutStart(chunks: InputChunks, bytes: number): InputChunks {
  let from = bytes;
  for await (const chunk of chunks) {
    yield chunk.subarray(from);
    from = 0;
  }
}

/**
 * After the first invalid sequence, each replacement character becomes a byte that is invalid in
 * UTF-8. So the reader names the line, and can go on after it.
 */
async function* transcoded(chunks: InputChunks, encoding: string): InputChunks {
  // The code pages of Node.js lack characters, such as most syllables of windows-949.
  const { getDecoder } = await import('iconv-lite');
  const [lenient, strict] = [getDecoder(encoding), getDecoder(encoding, { fatal: true })];
  let isValid = true;
  const decode = (chunk?: Uint8Array): Buffer => {
    const textOf = (one: typeof strict) => (chunk ? one.write(chunk) : one.end()) ?? '';
    const bytes = Buffer.from(textOf(lenient));
    try {
      if (isValid) textOf(strict);
    } catch {
      isValid = false;
    }
    if (isValid) return bytes;
    return Buffer.from(bytes.toString('latin1').replaceAll('\xef\xbf\xbd', '\xff'), 'latin1');
  };
  for await (const chunk of chunks) yield decode(chunk);
  yield decode();
}
