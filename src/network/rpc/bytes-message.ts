/**
 * Messages with `repeated bytes ... = 1` alone: frames of a session, packets of the consensus. They
 * are decoded without a copy.
 */

import { ThemisError } from '../../runtime/base/index.js';
import { BodyWriter } from '../../runtime/codec/index.js';
import { type FramePort, noListener } from '../../runtime/io/index.js';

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

/** The frames of a session over the messages of a call; the same at both ends. */
export class FrameMessages implements FramePort {
  readonly #messages: FramePort;
  listener = noListener;

  constructor(messages: FramePort) {
    this.#messages = messages;
    messages.listener = {
      received: (message) => {
        for (const frame of decodeBytesMessage(message)) this.listener.received(frame);
      },
      drained: () => this.listener.drained(),
      fellSilent: (error) => this.listener.fellSilent?.(error) === true,
      ended: (error) => this.listener.ended(error),
    };
  }

  send(frame: Uint8Array): boolean {
    return this.#messages.send(encodeBytesMessage([frame]));
  }

  pause(): void {
    this.#messages.pause();
  }

  resume(): void {
    this.#messages.resume();
  }

  end(): void {
    this.#messages.end();
  }
}
