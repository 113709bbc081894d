/**
 * A growing buffer that is reused, since one buffer per segment would load the garbage collector.
 */
import { limits } from '../../../runtime/config/index.ts';

export class ReusedBytes {
  #memory = Buffer.alloc(0);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  /** A view, valid until `clear`. */
  get bytes(): Buffer {
    return this.#memory.subarray(0, this.#length);
  }

  add(part: Uint8Array): void {
    const end = this.#length + part.length;
    if (end > this.#memory.length) {
      const larger = Buffer.allocUnsafeSlow(end + Math.min(end, limits.archiveObjectBytes));
      larger.set(this.bytes);
      this.#memory = larger;
    }
    this.#memory.set(part, this.#length);
    this.#length = end;
  }

  /** Empties the buffer, and frees it if a very long command has enlarged it. */
  clear(): void {
    this.#length = 0;
    if (this.#memory.length > 3 * limits.archiveObjectBytes) this.#memory = Buffer.alloc(0);
  }

  /** Replaces the contents. */
  join(parts: readonly Uint8Array[]): Buffer {
    this.#length = 0;
    for (const part of parts) this.add(part);
    return this.bytes;
  }
}
