/**
 * The chunks of a part of a value on their way to a node. They are kept, and may be read again from
 * the first one: by the next node, when one is lost.
 */
import { ThemisError, Waiters } from '../../runtime/base/index.js';

/** Invariants: chunks are only appended; only the newest reader advances. */
export class SentChunks implements AsyncIterable<Uint8Array> {
  readonly #chunks: Uint8Array[] = [];
  #bytes = 0;
  #end: 'open' | 'whole' | 'cut' | 'aborted' = 'open';
  /** The number of the newest reader. Earlier readers belong to lost nodes, and fail. */
  #reader = 0;
  /** Chunks that the newest reader has taken. */
  #taken = 0;
  readonly #changes = new Waiters();

  get bytes(): number {
    return this.#bytes;
  }

  /** See ValueChunks. */
  get isCut(): boolean {
    return this.#end === 'cut';
  }

  /** The bytes from `start` on. */
  bytesFrom(start: number): Buffer {
    return start === this.#bytes ? Buffer.alloc(0) : Buffer.concat(this.#chunks).subarray(start);
  }

  /** Copies the bytes. Resolves when the reader has taken the chunks before them. */
  async add(bytes: Uint8Array): Promise<void> {
    if (bytes.length === 0) return;
    this.#chunks.push(Uint8Array.from(bytes));
    this.#bytes += bytes.length;
    this.#changes.wake();
    const before = this.#chunks.length - 1;
    while (this.#taken < before && this.#end === 'open') await this.#changes.wait();
  }

  /** `cut`: more of the value follows in another part. */
  end(how: 'whole' | 'cut' | 'aborted'): void {
    this.#end = how;
    this.#changes.wake();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    const reader = ++this.#reader;
    this.#taken = 0;
    while (reader === this.#reader) {
      const chunk = this.#chunks[this.#taken];
      if (this.#end === 'aborted') {
        throw new ThemisError('THEMIS_ABORTED', 'The value was cut off; nothing was replaced.');
      }
      if (chunk !== undefined) {
        this.#taken += 1;
        this.#changes.wake();
        yield chunk;
      } else if (this.#end !== 'open') return;
      else await this.#changes.wait();
    }
    throw new ThemisError('THEMIS_ABORTED', 'Another node takes the value.');
  }
}
