/**
 * Memory that a thread uses again for one task after the other, aligned for O_DIRECT. Each such
 * memory reserves some 10 GiB of addresses until it is collected, so tasks reuse it.
 */
import { alignedBytes } from '../../runtime/io/index.js';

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
