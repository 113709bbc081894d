/** Writes fixed-width little-endian fields in sequence. ByteReader reads them. */
import { copyShared } from '../../runtime/base/index.ts';
export class FieldWriter {
  readonly bytes: Uint8Array;
  #at: number;

  constructor(bytes: Uint8Array, at: number) {
    this.bytes = bytes;
    this.#at = at;
  }

  get at(): number {
    return this.#at;
  }

  u8(value: number): void {
    this.bytes[this.#at++] = value;
  }

  u16(value: number): void {
    this.u8(value);
    this.u8(value >>> 8);
  }

  u32(value: number): void {
    const { bytes } = this;
    const at = this.#at;
    bytes[at] = value;
    bytes[at + 1] = value >>> 8;
    bytes[at + 2] = value >>> 16;
    bytes[at + 3] = value >>> 24;
    this.#at = at + 4;
  }

  u64(value: number): void {
    this.u32(value >>> 0);
    this.u32(Math.floor(value / 2 ** 32));
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0);
  }

  zeros(count: number): void {
    for (let i = 0; i < count; i++) this.u8(0);
  }

  put(bytes: Uint8Array): void {
    copyShared(this.bytes, this.#at, bytes);
    this.#at += bytes.length;
  }

  /** Continues after bytes that other code has written. */
  skipTo(at: number): void {
    this.#at = at;
  }
}
