/** Writes that were called and are not proposed yet: counted, and bounded by their memory. */
import { ThemisError, Waiters } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';

export class WaitingWrites {
  #count = 0;
  #bytes = 0;
  readonly #onNone = new Waiters();

  get count(): number {
    return this.#count;
  }

  /**
   * Admits a write with this many bytes of keys and values, until the returned function is called.
   * Throws THEMIS_OVERLOADED when too many wait; one alone may have any length.
   */
  enter(bytes: number): () => void {
    const memory = bytes + limits.writerWaitingBytes;
    if (this.#count > 0 && this.#bytes + memory > limits.writersWaitingBytesMax) {
      const message =
        `${this.#count} writes of ${this.#bytes} bytes wait for the devices already; ` +
        'await some of them before you write more.';
      throw new ThemisError('THEMIS_OVERLOADED', message);
    }
    this.#count += 1;
    this.#bytes += memory;
    let isIn = true;
    return () => {
      if (!isIn) return;
      isIn = false;
      this.#count -= 1;
      this.#bytes -= memory;
      if (this.#count === 0) this.#onNone.wake();
    };
  }

  /** Resolves when none waits. */
  async none(): Promise<void> {
    if (this.#count > 0) await this.#onNone.wait();
  }
}
