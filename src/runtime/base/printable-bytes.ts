/**
 * Users' bytes as text. `\xNN` stands for a backslash, and for each byte of anything that is not
 * printable UTF-8; so every key can be shown, typed and sent back.
 */
import { isUtf8 } from 'node:buffer';
import { bufferOf } from './bytes.ts';

/** Controls, and characters that are invisible or reorder their neighbours. */
const hiddenInKeys = /[\\\p{C}\p{Zl}\p{Zp}]/gu;

/** `hidden` matches the characters to escape in valid UTF-8. */
export function printableText(bytes: Uint8Array, hidden = hiddenInKeys): string {
  const buffer = bufferOf(bytes);
  if (isUtf8(buffer)) return buffer.toString().replace(hidden, (one) => escapes(Buffer.from(one)));
  const escaped = (one: string): string => escapes(Buffer.from(one, 'latin1'));
  return buffer.toString('latin1').replace(/[^ -[\]-~]/g, escaped);
}

/** At most `bytesMax` bytes; text is not cut inside a character. */
export function beginningOf(bytes: Uint8Array, bytesMax: number): Uint8Array {
  let end = Math.min(bytes.length, bytesMax);
  while (end > bytesMax - 3 && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
  return bytes.subarray(0, end);
}

function escapes(bytes: Buffer): string {
  return bytes.toString('hex').replace(/../g, '\\x$&');
}
