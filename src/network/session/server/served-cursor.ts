/** A cursor that a caller reads page by page. */

import { assert, harmless, type KeyRange, KiB, SerialQueue } from '../../../runtime/base/index.ts';
import { BodyWriter } from '../../../runtime/codec/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { SlicePace } from '../../../runtime/io/index.ts';
import { BlobReference, omittedValue, type StoreEntry } from '../../../storage/state/index.ts';
import type { PinnedCursor } from '../../../store/scans/index.ts';
import type { Resource } from '../../frames/index.ts';
import { entry } from '../calls/codecs.ts';

/** Most entries of one read from the store. */
const entriesMax = 1_000;
/** The first memory of a page. A full page ends with the entry that exceeds its size. */
const shortPageBytes = 2 * KiB;
const fullPageBytes = limits.messagePartBytes + 16 * KiB;

/** Runs the read of a page when the node has memory for it. */
export type AdmitPage = (
  read: () => Promise<Uint8Array | undefined>,
) => Promise<Uint8Array | undefined>;

/** Invariant: pages are read one at a time, and each entry that was read is sent once, in order. */
export class ServedCursor implements Resource {
  readonly #cursor: PinnedCursor;
  readonly #keysOnly: boolean;
  readonly #admit: AdmitPage;
  /** See ClientShare. */
  readonly #pace: () => SlicePace | undefined;
  /** Entries that were read and did not fit the last page. */
  #ahead: StoreEntry[] = [];
  #aheadAt = 0;
  /** Serializes the reads of pages. */
  readonly #pages = new SerialQueue();
  /** Entries that were read since the last turn. A short scan needs no turn. */
  #unpaced = 0;
  #isAtEnd = false;
  /** The last page has reached its size, so the next will probably do so, too. */
  #isFull = false;
  /** A sent entry has a TTL or a large value, so the caller may not reuse it after a seek. */
  #hasVolatile = false;

  constructor(
    cursor: PinnedCursor,
    { keysOnly = false }: KeyRange,
    admit: AdmitPage,
    pace: () => SlicePace | undefined = () => undefined,
  ) {
    this.#pace = pace;
    this.#admit = admit;
    this.#keysOnly = keysOnly;
    this.#cursor = cursor;
  }

  /** Up to `count` entries, from `target` on if there is one; nothing at the end. */
  next(count: number, target: Uint8Array | null): Promise<Uint8Array | undefined> {
    const read = () => this.#cursor.use(() => this.#page(count, target));
    return this.#pages.take(() => this.#admit(read));
  }

  /** Counts at least so many further entries; fewer only at the end. */
  skip(least: number): Promise<number> {
    return this.#pages.take(async () => {
      let count = this.#ahead.splice(0).length;
      for (let step = 1; count < least && step > 0; count += step) {
        if (count > 0) await this.#pace()?.();
        step = await this.#cursor.skip();
      }
      return count;
    });
  }

  /** The first page. `isWhole`: it can replace the cursor, which may be closed. */
  async first(count: number): Promise<{ readonly page: Uint8Array; readonly isWhole: boolean }> {
    const page = (await this.next(count, null)) ?? new Uint8Array(0);
    return { page, isWhole: this.#isAtEnd && !this.#hasVolatile };
  }

  /** Rejects with THEMIS_SNAPSHOT_EXPIRED. */
  check(): Promise<void> {
    return this.#cursor.use(async () => undefined);
  }

  close(): void {
    this.#cursor.close().catch(harmless('the reader is gone'));
  }

  async #page(count: number, target: Uint8Array | null): Promise<Uint8Array | undefined> {
    if (target !== null) {
      this.#cursor.seek(target);
      this.#ahead = [];
      this.#aheadAt = 0;
    }
    const page = new BodyWriter(this.#isFull ? fullPageBytes : shortPageBytes);
    const pace = count > limits.sliceKeys ? this.#pace() : undefined;
    for (let left = count; left > 0 && page.at < limits.messagePartBytes; left--) {
      const next = this.#ahead[this.#aheadAt] ?? (await this.#read(left, pace));
      this.#isAtEnd = next === undefined;
      if (next === undefined) break;
      const sent = this.#keysOnly ? withoutValue(next) : next;
      this.#hasVolatile ||= sent[2] !== undefined || sent[1] instanceof BlobReference;
      entry.write(page, sent);
      this.#aheadAt++;
    }
    this.#isFull = page.at >= limits.messagePartBytes;
    // In place, since the promise of the last read has the same array.
    this.#ahead.splice(0, this.#aheadAt);
    this.#aheadAt = 0;
    return page.at === 0 ? undefined : page.view();
  }

  /** Refills the buffer once all of it is sent. The cursor may return fewer entries than exist. */
  async #read(count: number, pace?: SlicePace): Promise<StoreEntry | undefined> {
    assert(this.#aheadAt === this.#ahead.length, 'buffered entries are sent before the next read');
    if (pace !== undefined && this.#unpaced >= limits.sliceKeys) {
      this.#unpaced = 0;
      await pace();
    }
    this.#ahead = await this.#cursor.nextv(Math.min(count, pace ? limits.sliceKeys : entriesMax));
    this.#aheadAt = 0;
    this.#unpaced += this.#ahead.length;
    return this.#ahead[0];
  }
}

function withoutValue([key, , ...expiry]: StoreEntry): StoreEntry {
  return [key, omittedValue, ...expiry];
}
