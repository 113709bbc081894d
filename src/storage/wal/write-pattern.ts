/**
 * Decides from the sizes of recent batches whether zeros are worth writing ahead of the log.
 *
 * The first write to an allocated block changes the file's metadata, so its sync also commits the
 * file system's journal. That is cheap beside a large batch, and doubles the time of a small one.
 * Written zeros avoid it, and double the bytes that the log writes.
 */
import { KiB, MiB } from '../../runtime/base/index.js';

/** Batches of this mean size are a bulk load. */
const bulkBytesMin = 64 * KiB;
/** The moving mean covers about this many batches. */
const recentBatches = 16;
/** A small batch in allocated blocks is padded to this size, which serves 256 batches at most. */
const paddedBytes = 1 * MiB;

export class WritePattern {
  #batches = 0;
  #meanBytes = 0;
  /** Offset in the current segment from which its blocks may be allocated and not written. */
  #unwrittenFrom = Number.POSITIVE_INFINITY;

  get isBulk(): boolean {
    return this.#meanBytes >= bulkBytesMin;
  }

  /** Offset in the current segment up to which a write changes no metadata. */
  get writtenEnd(): number {
    return this.#unwrittenFrom;
  }

  /** Sets the kind of the blocks that the log writes next; only `allocated` ones are padded. */
  enter(blocks: 'written' | 'allocated'): void {
    this.#unwrittenFrom = blocks === 'written' ? Number.POSITIVE_INFINITY : 0;
  }

  /** Bytes to write for a batch, zeros after it included; at most `roomBytes`. */
  lengthFor(offset: number, bytes: number, roomBytes: number): number {
    // A store that is opened for a few writes gains nothing from padding.
    const isSmall = this.#batches >= recentBatches && !this.isBulk;
    if (!isSmall || offset + bytes <= this.#unwrittenFrom) return bytes;
    return Math.max(bytes, Math.min(paddedBytes, roomBytes));
  }

  /** Records a write that ended at offset `end` and held a batch of `bytes`. */
  wrote(bytes: number, end: number): void {
    this.#batches++;
    this.#meanBytes += (bytes - this.#meanBytes) / recentBatches;
    this.#unwrittenFrom = Math.max(this.#unwrittenFrom, end);
  }
}
