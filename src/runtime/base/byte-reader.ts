/**
 * Reads little-endian integers, varints, flags and byte strings from untrusted bytes. Throws
 * THEMIS_MESSAGE_INVALID for a read past the end and for any value that no writer produces.
 *
 * Integers are assembled from bytes: creating a DataView costs as much as reading a whole message.
 */
import { bufferOf } from './bytes.ts';
import { isThemisError, ThemisError } from './errors.ts';

/** Views have the type of the source: a reader over a Buffer returns Buffers. */
export class ByteReader<Bytes extends Uint8Array = Uint8Array> {
  readonly #what: string;
  #bytes: Bytes;
  #at: number;
  #end: number;

  /** Reads [at, end) of the bytes; `what` names them in errors. */
  constructor(what: string, bytes: Bytes, at = 0, end = bytes.length) {
    this.#what = what;
    this.#bytes = bytes;
    this.#at = at;
    this.#end = Math.min(end, bytes.length);
  }

  /** Continues with [at, end) of these bytes, so that one reader serves many messages. */
  reset(bytes: Bytes, at = 0, end = bytes.length): this {
    this.#bytes = bytes;
    this.#at = at;
    this.#end = Math.min(end, bytes.length);
    return this;
  }

  get bytes(): Bytes {
    return this.#bytes;
  }

  get at(): number {
    return this.#at;
  }

  get left(): number {
    return this.#end - this.#at;
  }

  u8(): number {
    return this.#bytes[this.#advance(1)] as number;
  }

  u16(): number {
    const at = this.#advance(2);
    return (this.#bytes[at] as number) | ((this.#bytes[at + 1] as number) << 8);
  }

  u32(): number {
    return this.#u32At(this.#advance(4));
  }

  /** Up to 2^53 - 1. */
  u64(): number {
    const at = this.#advance(8);
    const value = this.#u32At(at) + this.#u32At(at + 4) * 2 ** 32;
    this.check(Number.isSafeInteger(value), 'a number is too large');
    return value;
  }

  /**
   * LEB128, up to 2^53 - 1. Only the shortest form is valid: otherwise a flipped high bit before a
   * zero byte would go unnoticed.
   */
  varint(): number {
    let value = 0;
    for (let factor = 1; factor <= Number.MAX_SAFE_INTEGER; factor *= 128) {
      const byte = this.u8();
      value += (byte & 127) * factor;
      if (byte >= 128) continue;
      if (value <= Number.MAX_SAFE_INTEGER && (byte > 0 || factor === 1)) return value;
      break;
    }
    return this.refuse('a number is too long');
  }

  flag(): boolean {
    const value = this.u8();
    this.check(value <= 1, 'a flag is neither set nor clear');
    return value === 1;
  }

  zeros(count: number): void {
    const start = this.#advance(count);
    for (let i = start; i < start + count; i++) {
      this.check(this.#bytes[i] === 0, 'its padding is not zero');
    }
  }

  /** A view of the next bytes. */
  take(count: number): Bytes {
    const start = this.#advance(count);
    return this.#bytes.subarray(start, start + count) as Bytes;
  }

  /** A view of bytes that are prefixed with their length as a varint. */
  blob(): Bytes {
    return this.take(this.varint());
  }

  /** A view of the remaining bytes. */
  rest(): Bytes {
    return this.take(this.left);
  }

  /** A blob of UTF-8. */
  text(): string {
    return bufferOf(this.blob()).toString();
  }

  /** The remaining bytes as JSON. */
  json(): unknown {
    const text = bufferOf(this.rest()).toString();
    try {
      return JSON.parse(text);
    } catch (error) {
      throw invalidMessage(this.#what, 'it is not JSON', error);
    }
  }

  /** Consumes as many bytes as `expected` has, and compares them. */
  matches(expected: Uint8Array): boolean {
    const start = this.#advance(expected.length);
    for (let i = 0; i < expected.length; i++) {
      if (this.#bytes[start + i] !== expected[i]) return false;
    }
    return true;
  }

  skipTo(at: number): void {
    this.check(at >= this.#at && at <= this.#end, 'a part is cut off');
    this.#at = at;
  }

  /** Refuses trailing bytes. */
  done(): void {
    this.check(this.#at === this.#end, 'something follows its end');
  }

  check(holds: boolean, why: string): void {
    if (!holds) this.refuse(why);
  }

  refuse(why: string): never {
    throw invalidMessage(this.#what, why);
  }

  #u32At(at: number): number {
    const bytes = this.#bytes;
    const low = (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
    const high = (bytes[at + 2] as number) | ((bytes[at + 3] as number) << 8);
    return (low | (high << 16)) >>> 0;
  }

  /** Returns the position before the step. */
  #advance(count: number): number {
    const start = this.#at;
    if (start + count > this.#end) this.refuse('it is cut off');
    this.#at = start + count;
    return start;
  }
}

/** Runs `read` over the bytes; undefined if they are malformed. For callers that report damage. */
export function tryRead<T>(bytes: Uint8Array, read: (reader: ByteReader) => T): T | undefined {
  try {
    return read(new ByteReader('A block', bytes));
  } catch (error) {
    if (isThemisError(error, 'THEMIS_MESSAGE_INVALID')) return undefined;
    throw error;
  }
}

export function invalidMessage(what: string, why: string, cause?: unknown): ThemisError {
  return new ThemisError('THEMIS_MESSAGE_INVALID', `${what} was refused: ${why}.`, cause);
}
