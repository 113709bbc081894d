/** Keys and values as text: how the command line reads and shows bytes. */
import { isUtf8 } from 'node:buffer';
import { bufferOf, usageError } from '../../../runtime/base/index.ts';

export const textEncodings = ['utf8', 'hex', 'base64'] as const;
export type TextEncoding = (typeof textEncodings)[number];

/** Bytes of a text from the command line. Throws THEMIS_USAGE when it is not in the encoding. */
export function decodeText(text: string, encoding: TextEncoding, what: string): Buffer {
  const bytes = Buffer.from(text, encoding);
  // Node ignores what it cannot decode; a key that is silently cut short must not be written.
  const isWhole =
    encoding === 'utf8' ||
    (encoding === 'hex' && bytes.length * 2 === text.length) ||
    (encoding === 'base64' && withoutPadding(bytes.toString('base64')) === withoutPadding(text));
  if (isWhole) return bytes;
  throw usageError(`${what} is not ${encoding}: ${JSON.stringify(text)}`);
}

function withoutPadding(base64: string): string {
  return base64.replace(/=+$/, '');
}

/** Bytes for JSON: in the encoding asked for, but base64 when they are not valid UTF-8. */
export function encodeBytes(bytes: Uint8Array, encoding: TextEncoding) {
  const used = encoding === 'utf8' && !isUtf8(bytes) ? 'base64' : encoding;
  return { text: bufferOf(bytes).toString(used), encoding: used };
}
