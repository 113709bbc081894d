/**
 * The parts of a value in the caller's memory. Those that fit go to the slab during the call;
 * `keep` copies the rest, so that the caller may reuse its buffer.
 */
import { must } from '../../runtime/base/index.js';
import type { PartSource } from './blob-writer.js';

export class ValueSource implements PartSource {
  readonly #length: number;
  readonly #partBytes: number;
  /** Null after `keep`. */
  #value: Uint8Array | null;
  /** Copies of the parts from `#at` on; each is released when taken. */
  #kept: Uint8Array[] = [];
  #at = 0;

  constructor(value: Uint8Array, partBytes: number) {
    this.#value = value;
    this.#length = value.length;
    this.#partBytes = partBytes;
  }

  next(): number | 'end' {
    if (this.#at >= this.#length) return 'end';
    return Math.min(this.#partBytes, this.#length - this.#at);
  }

  take(): Uint8Array {
    const from = this.#at;
    this.#at = Math.min(from + this.#partBytes, this.#length);
    return this.#value === null
      ? must(this.#kept.shift(), 'a part that was asked for is kept')
      : this.#value.subarray(from, this.#at);
  }

  copied(): void {
    // No writer waits for space.
  }

  /** Copies the parts that were not taken yet. */
  keep(): void {
    const value = this.#value;
    if (value === null) return;
    for (let from = this.#at; from < value.length; from += this.#partBytes) {
      this.#kept.push(new Uint8Array(value.subarray(from, from + this.#partBytes)));
    }
    this.#value = null;
  }
}
