/** Reads the output of a BodyWriter. Throws THEMIS_MESSAGE_INVALID for a malformed body. */
import { ThemisError } from '../base/index.js';

/** Bytes are copied unless they are a good part of the memory that came with them: a view keeps it. */
const viewShare = 4;

export class BodyReader {
  #bytes: Buffer = Buffer.alloc(0);
  #at = 0;
  #end = 0;

  /** Reads [start, end) of the bytes next. */
  reset(bytes: Buffer, start = 0, end = bytes.length): this {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    return this;
  }

  get left(): number {
    return this.#end - this.#at;
  }

  u8(): number {
    return this.#bytes[this.#skip(1)] as number;
  }

  u32(): number {
    return this.#bytes.readUInt32LE(this.#skip(4));
  }

  f64(): number {
    return this.#bytes.readDoubleLE(this.#skip(8));
  }

  varint(): number {
    let value = 0;
    for (let factor = 1; factor <= Number.MAX_SAFE_INTEGER; factor *= 128) {
      const byte = this.u8();
      value += (byte & 127) * factor;
      if (byte >= 128) continue;
      if (value <= Number.MAX_SAFE_INTEGER) return value;
      break;
    }
    throw invalid('a number is too long');
  }

  /** A view of the next bytes. */
  take(length: number): Buffer {
    const start = this.#skip(length);
    return this.#bytes.subarray(start, start + length);
  }

  /** A view of length-prefixed bytes. */
  blob(): Buffer {
    return this.take(this.varint());
  }

  /** A view of the remaining bytes. */
  rest(): Buffer {
    const start = this.#at;
    this.#at = this.#end;
    return this.#bytes.subarray(start, this.#end);
  }

  /** Bytes that may be kept. */
  own(view: Buffer): Buffer {
    return view.length * viewShare >= view.buffer.byteLength ? view : Buffer.from(view);
  }

  text(): string {
    return this.blob().toString();
  }

  json(): unknown {
    try {
      return JSON.parse(this.rest().toString());
    } catch (error) {
      throw invalid('it is no JSON', error);
    }
  }

  #skip(count: number): number {
    const start = this.#at;
    if (start + count > this.#end) throw invalid('some of its bytes are missing');
    this.#at = start + count;
    return start;
  }
}

function invalid(why: string, cause?: unknown): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', `A message cannot be read: ${why}.`, cause);
}
