/**
 * Bounds each of a log's spares, ballast and reserve while the store writes little.
 *
 * Those files serve recent writes: the next segments, and the flush of LevelDB's memtables on a
 * full disk. A store at rest has flushed its memtables, so a share of its size is enough. The limit
 * then doubles as writes resume, and always covers twice the bytes that were logged since the rest.
 */
import { MiB } from '../../runtime/base/index.ts';

const storeParts = 64;
const limitBytesMin = 1 * MiB;
/** A rest ends after this much log, so that a renewed lease or a rare put does not end it. */
const restingBytesMax = 1 * MiB;

export class PoolLimit {
  #bytes = Number.POSITIVE_INFINITY;
  #loggedBytes = 0;
  #hasRested = false;

  get bytes(): number {
    return this.#bytes;
  }

  get isResting(): boolean {
    return this.#hasRested && this.#loggedBytes < restingBytesMax;
  }

  rest(): void {
    this.#hasRested = true;
    this.#loggedBytes = 0;
  }

  /** The limit is a power of two, so that the files rarely change. It is at least `keptBytes`. */
  fit(storeBytes: number, keptBytes = 0): void {
    const share = 2 ** Math.floor(Math.log2(storeBytes / storeParts));
    this.#bytes = Math.max(limitBytesMin, share, 2 ** Math.ceil(Math.log2(keptBytes)));
  }

  /** Returns whether the limit has risen or the rest has ended. */
  logged(bytes: number): boolean {
    const { bytes: before, isResting: wasResting } = this;
    this.#loggedBytes += bytes;
    while (this.#bytes < 2 * this.#loggedBytes) this.#bytes *= 2;
    return this.#bytes !== before || this.isResting !== wasResting;
  }
}
