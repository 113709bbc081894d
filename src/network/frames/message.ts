/**
 * Messages of a connection. A frame holds any number of them, in sequence, integers little-endian:
 *
 *   | length u32 | kind u8 | number u32 | body |
 *
 *   hello     the first message of each end; `number` is `mark`:
 *             | oldest protocol u8 | newest u8 | optional greeting of the layer above |
 *   call      `number` is chosen by the caller; | method u8 | arguments |
 *   done      consecutive calls from `number` succeeded without a result: | count u32 |
 *   answer    the result of a call
 *   failure   | code | text | hints as JSON |
 *   part      beginning of the body of the next message with this number
 *   beat      heartbeat
 *   farewell  why the sender ends the connection, as in a failure
 */
import {
  faultHints,
  freeBytes,
  freedBytesMin,
  isErrorCode,
  isThemisError,
  messageOf,
  ThemisError,
} from '../../runtime/base/index.ts';
import type { BodyReader, BodyWriter } from '../../runtime/codec/index.ts';

export const headBytes = 9;

export const kinds = {
  hello: 1,
  call: 2,
  done: 3,
  answer: 4,
  failure: 5,
  part: 6,
  beat: 7,
  farewell: 8,
} as const;

/** `THMS`. */
export const mark = 0x53_4d_48_54;

/** The protocol versions that this release supports. Version 1 was JSON. */
export const protocols = { oldest: 2, newest: 2 } as const;

/** Frees long bytes of a received message, unless their memory has room for another message. */
export function freeReceived(bytes: Uint8Array): void {
  const { buffer, byteOffset, length } = bytes;
  const isAlone = byteOffset < 2 * headBytes && byteOffset + length === buffer.byteLength;
  if (isAlone && length >= freedBytesMin) freeBytes(bytes);
}

export function writeError(out: BodyWriter, error: unknown): void {
  const isOurs = isThemisError(error);
  out.text(isOurs ? error.code : 'THEMIS_ASSERTION');
  out.text(messageOf(error));
  out.rest(Buffer.from(JSON.stringify(isOurs ? error.hints : faultHints(error))));
}

/** An unknown error code comes from a newer release, and reads as THEMIS_FORMAT_NEWER. */
export function readError(body: BodyReader): ThemisError {
  const name = body.text();
  const code = isErrorCode(name) ? name : 'THEMIS_FORMAT_NEWER';
  const message = body.text();
  return new ThemisError(code, message, undefined, body.json() as ThemisError['hints']);
}
