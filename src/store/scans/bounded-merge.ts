/**
 * Merges the cursors of several shards, which buffers a page of each. When the node has no memory
 * for that, the scan drops its buffers after a read, and seeks every cursor back to its last key.
 */
import { MergedCursor } from '../../protocols/transaction/index.ts';
import { compareBytes } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  bytesOfEntry,
  readBy,
  type StoreCursor,
  type StoreEntry,
  skipByReading,
  skipOf,
} from '../../storage/state/index.ts';
import type { ScanMemory } from './scan-memory.ts';

/** A remote cursor reads one page ahead. */
const pagesPerShard = 2;

/** Invariant: `#counted` is this scan's part of the memory's buffers, and 0 once it is closed. */
export class BoundedMerge implements StoreCursor {
  readonly #cursors: readonly StoreCursor[];
  readonly #isReverse: boolean;
  readonly #memory: ScanMemory;
  /** The size of each cursor's last page. */
  readonly #pageBytes: number[];
  #merged: StoreCursor;
  /** The key that was returned last, if the cursors will return it again. */
  #repeated: Uint8Array | null = null;
  #counted = 0;
  #isClosed = false;

  constructor(cursors: readonly StoreCursor[], isReverse: boolean, memory: ScanMemory) {
    this.#isReverse = isReverse;
    this.#memory = memory;
    this.#pageBytes = cursors.map(() => 0);
    this.#cursors = cursors.map((cursor, at) => {
      const measured = readBy(cursor, async (count) => {
        const page = await cursor.nextv(count);
        this.#pageBytes[at] = page.reduce((sum, entry) => sum + bytesOfEntry(entry), 0);
        return page;
      });
      return { ...measured, skip: () => skipOf(cursor) };
    });
    this.#merged = new MergedCursor(this.#cursors, isReverse);
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    let entries = await this.#merged.nextv(count);
    const [first, repeated] = [entries[0]?.[0], this.#repeated];
    this.#repeated = null;
    // The repeated entry may have expired meanwhile.
    if (repeated !== null && first !== undefined && compareBytes(first, repeated) === 0) {
      entries = entries.length > 1 ? entries.slice(1) : await this.#merged.nextv(count);
    }
    if (!this.#isClosed) this.#keepOrDrop(entries.at(-1)?.[0]);
    return entries;
  }

  skip(): Promise<number> {
    return this.#repeated === null ? skipOf(this.#merged) : skipByReading(this);
  }

  seek(target: Uint8Array): void {
    this.#repeated = null;
    this.#merged.seek(target);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    this.#count(0);
    return this.#merged.close();
  }

  #keepOrDrop(last: Uint8Array | undefined): void {
    const bytes = pagesPerShard * this.#pageBytes.reduce((sum, one) => sum + one, 0);
    this.#count(bytes);
    // Reading again would cost more than a small buffer saves.
    const isSmall = bytes <= limits.messagePartBytes;
    if (last === undefined || isSmall || !this.#memory.hasTooManyBuffers) return;
    // A copy, since a key may be a view of its whole page.
    this.#repeated = Uint8Array.from(last);
    for (const cursor of this.#cursors) cursor.seek(this.#repeated);
    this.#merged = new MergedCursor(this.#cursors, this.#isReverse);
    this.#pageBytes.fill(0);
    this.#count(0);
  }

  #count(bytes: number): void {
    this.#memory.addBuffers(bytes - this.#counted);
    this.#counted = bytes;
  }
}
