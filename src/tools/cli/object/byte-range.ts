/**
 * `--range`, as in HTTP and object stores: both ends are inclusive.
 *
 *   0-1023   the first 1,024 bytes
 *   1024-    from there to the end
 *   -512     the last 512 bytes
 */
import { countText, type ThemisError, usageError } from '../../../runtime/base/index.ts';

export interface ByteSpan {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

/** The part of a value of `length` bytes. Throws THEMIS_USAGE. */
export function byteSpan(text: string, length: number): ByteSpan {
  const [, first = '', last = ''] = /^(\d{0,16})-(\d{0,16})$/.exec(text.trim()) ?? [];
  if (first === '' && last === '') throw refused(text, 'first-last, first- or -count in bytes');
  if (first === '') return { start: Math.max(0, length - Number(last)), end: length };
  const start = Number(first);
  const end = last === '' ? length : Math.min(length, Number(last) + 1);
  if (last !== '' && Number(last) < start)
    throw refused(text, 'a last byte that is not before the first');
  if (start < length) return { start, end };
  const message = `--range ${text} begins after the end: the value has ${countText(length)} bytes`;
  throw usageError(message);
}

function refused(text: string, expected: string): ThemisError {
  return usageError(`--range needs ${expected}, such as 0-1023, not ${JSON.stringify(text)}`);
}
