/** A cursor at the other end of a connection; a scan requests each page ahead of time. */

import { harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  BlobReference,
  type StoreCursor,
  type StoreEntry,
  skipByReading,
} from '../../../storage/state/index.ts';
import type { Caller } from '../../frames/index.ts';
import { keepResource } from '../calls/binding.ts';
import { methods } from '../calls/table.ts';

/** Reads of at least this many entries count as a scan. */
const scanEntriesMin = 100;
const grownEntriesMax = 1_024;
/** Entries that one call counts. It must end soon, also if they come from a disk. */
const skippedEntriesMin = 32_768;

/** The connection whose cursor keeps a large value from being deleted. */
export const holdersOfBlobs = new WeakMap<BlobReference, Caller>();

/** Invariants: at most one page is read ahead. `seek` discards it, and all buffered entries. */
export class RemoteCursor implements StoreCursor {
  readonly opened: Promise<void>;
  readonly #caller: Caller;
  readonly #number: number;
  readonly #release: () => void;
  #target: Uint8Array | null = null;
  /** Entries that were received and not yet returned. */
  #entries: StoreEntry[] = [];
  /** The page that is read ahead. */
  #ahead: Promise<StoreEntry[]> | null = null;
  /** The count of the page that was last read ahead. */
  #aheadCount = 0;
  #isCounted = false;

  /** `opened` is the call that opens the cursor under this number. */
  constructor(caller: Caller, number: number, opened: Promise<void>) {
    this.#caller = caller;
    this.#number = number;
    this.opened = opened;
    this.#release = keepResource(caller, number);
    opened.catch(harmless('`nextv` awaits it'));
  }

  /** Sets the first entries, which came with the answer to `scanShards`. */
  from(entries: StoreEntry[]): this {
    this.#entries = entries;
    return this;
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    if (this.#entries.length === 0) {
      const page = this.#ahead ?? this.#ask(count);
      const isFirst = this.#ahead === null;
      const isScan = count >= scanEntriesMin;
      // The second page is requested with the first, so that a short scan takes one round trip.
      this.#ahead = isScan && isFirst ? this.#askAhead(count) : null;
      [, this.#entries] = await Promise.all([this.opened, page]);
      for (const [, value] of this.#entries) {
        if (value instanceof BlobReference) holdersOfBlobs.set(value, this.#caller);
      }
      if (isScan && !isFirst && this.#entries.length > 0) this.#ahead = this.#askAhead(count);
    }
    if (this.#entries.length <= count) {
      const entries = this.#entries;
      this.#entries = [];
      return entries;
    }
    return this.#entries.splice(0, count);
  }

  async skip(): Promise<number> {
    if (this.#isCounted) return 0;
    if (this.#ahead !== null) return skipByReading(this);
    const counted = this.#caller.call(methods.skipEntries, this.#number, skippedEntriesMin);
    const [, count] = await Promise.all([this.opened, counted]);
    this.#isCounted = count < skippedEntriesMin;
    return count + this.#entries.splice(0).length;
  }

  seek(target: Uint8Array): void {
    this.#target = Uint8Array.from(target);
    this.#entries = [];
    this.#ahead = null;
  }

  async close(): Promise<void> {
    this.#release();
  }

  #askAhead(count: number): Promise<StoreEntry[]> {
    // A scan that is read in slices must not pay a round trip for each.
    const grown = count === limits.sliceKeys ? Math.min(2 * this.#aheadCount, grownEntriesMax) : 0;
    this.#aheadCount = Math.max(count, grown);
    const page = this.#ask(this.#aheadCount);
    page.catch(harmless('the next read awaits it'));
    return page;
  }

  async #ask(count: number): Promise<StoreEntry[]> {
    const target = this.#target ?? undefined;
    const page = this.#caller.call(methods.nextEntries, this.#number, count, target);
    this.#target = null;
    return page;
  }
}
