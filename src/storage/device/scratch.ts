/**
 * A buffer that a thread reuses across tasks, aligned for O_DIRECT. Each such buffer reserves about
 * 10 GiB of address space until it is garbage-collected, so tasks do not allocate their own.
 */
import { alignedBytes } from '../../runtime/io/index.ts';

export class Scratch {
  #bytes: Uint8Array = new Uint8Array(0);

  /** The result is valid until the next call. */
  take(length: number): Uint8Array {
    if (this.#bytes.length < length) {
      this.#bytes = alignedBytes(Math.max(length, 2 * this.#bytes.length));
    }
    return this.#bytes.subarray(0, length);
  }
}
