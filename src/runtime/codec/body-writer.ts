/** Writes numbers and bytes in sequence, into memory that grows. */
import { bufferOf } from '../base/index.ts';

/** Longest varint. */
const varintBytesMax = 10;

export class BodyWriter {
  #bytes: Buffer;
  at = 0;

  /**
   * `room` is the initial size, or a buffer to write into. The writer grows beyond it as needed.
   */
  constructor(room: number | Buffer) {
    // Not from Node's pool: a frame is kept until it was sent.
    this.#bytes = typeof room === 'number' ? Buffer.allocUnsafeSlow(room) : room;
  }

  /** The unused rest of the memory. */
  get left(): Buffer {
    return this.#bytes.subarray(this.at);
  }

  /** The next bytes, for the caller to write. */
  room(length: number): Buffer {
    this.#ensure(length);
    this.at += length;
    return this.#bytes.subarray(this.at - length, this.at);
  }

  u8(value: number): void {
    this.#ensure(1);
    this.#bytes[this.at++] = value;
  }

  u32(value: number): void {
    this.#ensure(4);
    this.setU32(this.at, value);
    this.at += 4;
  }

  /** Overwrites four bytes that were written before. */
  setU32(at: number, value: number): void {
    const bytes = this.#bytes;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    bytes[at + 2] = value >>> 16;
    bytes[at + 3] = value >>> 24;
  }

  getU32(at: number): number {
    return this.#bytes.readUInt32LE(at);
  }

  /** A whole number from 0; seven bits a byte, low ones first. */
  varint(value: number): void {
    this.#ensure(varintBytesMax);
    let rest = value;
    while (rest >= 128) {
      this.#bytes[this.at++] = (rest & 127) | 128;
      rest = Math.floor(rest / 128);
    }
    this.#bytes[this.at++] = rest;
  }

  /** Writes length-prefixed bytes. */
  blob(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.rest(bytes);
  }

  /** Bytes that end the body. */
  rest(bytes: Uint8Array): void {
    this.#ensure(bytes.length);
    this.#bytes.set(bytes, this.at);
    this.at += bytes.length;
  }

  text(text: string): void {
    this.blob(Buffer.from(text));
  }

  /** A view of the written bytes. */
  view(from = 0, to = this.at): Buffer {
    return this.#bytes.subarray(from, to);
  }

  #ensure(count: number): void {
    const needed = this.at + count;
    if (needed <= this.#bytes.length) return;
    const larger = Buffer.allocUnsafeSlow(Math.max(needed, this.#bytes.length * 2));
    larger.set(this.#bytes.subarray(0, this.at));
    this.#bytes = larger;
  }
}

/** Returns the bytes that `write` produces. `room` is that of `BodyWriter`. */
export function bodyOf(write: (body: BodyWriter) => void, room: number | Buffer = 256): Buffer {
  const body = new BodyWriter(room);
  write(body);
  return body.view();
}

export function jsonBody(value: unknown): Buffer {
  return bufferOf(new TextEncoder().encode(JSON.stringify(value)));
}
