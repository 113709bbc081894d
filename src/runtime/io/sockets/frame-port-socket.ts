/**
 * Frames over a socket, each prefixed with its length:
 *
 *   | length u32, little-endian | frame |
 */
import type { Socket } from 'node:net';
import { malformed } from '../../base/index.ts';
import { limits } from '../../config/index.ts';
import { type FramePort, noListener } from './frame-port.ts';

const headBytes = 4;
/** Up to this length, a copy of a frame costs less than a second write to the stream. */
const copiedBytesMax = 4_000;

export function socketFramePort(socket: Socket): FramePort {
  return new SocketFramePort(socket);
}

class SocketFramePort implements FramePort {
  readonly #socket: Socket;
  listener = noListener;
  /** Bytes of a frame that has not arrived whole. */
  #parts: Buffer[] = [];
  #partBytes = 0;
  #neededBytes = headBytes;
  #error: Error | null = null;

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => this.#take(chunk));
    socket.on('drain', () => this.listener.drained());
    // The other end closed its half and no longer reads.
    socket.on('end', () => socket.destroySoon());
    socket.on('error', (error) => {
      this.#error ??= error;
    });
    socket.on('close', () => {
      if (this.#partBytes > 0) this.#error ??= malformed('The connection ended within a frame.');
      this.listener.ended(this.#error);
    });
  }

  send(frame: Uint8Array): boolean {
    const isCopied = frame.length <= copiedBytesMax;
    const head = Buffer.allocUnsafe(headBytes + (isCopied ? frame.length : 0));
    head.writeUInt32LE(frame.length, 0);
    if (isCopied) {
      head.set(frame, headBytes);
      return this.#socket.write(head);
    }
    this.#socket.cork();
    this.#socket.write(head);
    const hasRoom = this.#socket.write(frame);
    this.#socket.uncork();
    return hasRoom;
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    // A paused socket would not report that the other end has closed.
    this.#socket.resume();
    this.#socket.destroySoon();
  }

  #take(chunk: Buffer): void {
    let rest = chunk;
    if (this.#partBytes > 0) {
      this.#parts.push(chunk);
      this.#partBytes += chunk.length;
      if (this.#partBytes < this.#neededBytes) return;
      rest = Buffer.concat(this.#parts, this.#partBytes);
    }
    // The listener may free a frame that fills the buffer.
    const end = rest.length;
    let at = 0;
    this.#neededBytes = headBytes;
    while (end - at >= headBytes) {
      const length = rest.readUInt32LE(at);
      if (length > limits.frameBytesMax) {
        const message = `A frame of ${length} bytes came; ${limits.frameBytesMax} is the limit.`;
        this.#error = malformed(message);
        this.#socket.destroy();
        return;
      }
      this.#neededBytes = headBytes + length;
      if (end - at < this.#neededBytes) break;
      this.listener.received(rest.subarray(at + headBytes, at + this.#neededBytes));
      at += this.#neededBytes;
      this.#neededBytes = headBytes;
      if (this.#socket.destroyed) return;
    }
    this.#partBytes = end - at;
    this.#parts = this.#partBytes === 0 ? [] : [rest.subarray(at)];
  }
}
