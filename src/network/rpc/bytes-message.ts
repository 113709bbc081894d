/**
 * Messages with `repeated bytes ... = 1` alone: frames of a session, packets of the consensus. They
 * are decoded without a copy.
 */

import { ThemisError } from '../../runtime/base/index.ts';
import { BodyWriter } from '../../runtime/codec/index.ts';

/** Field 1, length-delimited. */
const tag = 0x0a;
/** The tag, and the room that BodyWriter wants for a varint. */
const headBytesMax = 11;

export function encodeBytesMessage(parts: readonly Uint8Array[]): Uint8Array {
  const size = parts.reduce((sum, { length }) => sum + headBytesMax + length, 0);
  const message = new BodyWriter(Buffer.allocUnsafe(size));
  for (const part of parts) {
    message.u8(tag);
    message.blob(part);
  }
  return message.view();
}

/** The bytes before the only part of a message: the tag, and the length as a varint. */
export function partHeadBytes(length: number): number {
  return 1 + Math.ceil((32 - Math.clz32(length | 1)) / 7);
}

/** Writes those bytes at `start`. */
export function writePartHead(into: Uint8Array, start: number, length: number): void {
  let at = start;
  let rest = length;
  into[at++] = tag;
  for (; rest >= 0x80; rest >>>= 7) into[at++] = (rest & 0x7f) | 0x80;
  into[at] = rest;
}

/** Views of the message. Throws THEMIS_MESSAGE_INVALID for anything else in it. */
export function decodeBytesMessage(message: Uint8Array): Uint8Array[] {
  const parts: Uint8Array[] = [];
  let at = 0;
  while (at < message.length) {
    if (message[at++] !== tag) throw invalid();
    let length = 0;
    for (let shift = 1; ; shift *= 0x80) {
      const byte = message[at++];
      if (byte === undefined || shift > 0x80 ** 4) throw invalid();
      length += (byte & 0x7f) * shift;
      if (byte < 0x80) break;
    }
    if (at + length > message.length) throw invalid();
    parts.push(message.subarray(at, at + length));
    at += length;
  }
  return parts;
}

function invalid(): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', 'A message holds something other than frames.');
}
