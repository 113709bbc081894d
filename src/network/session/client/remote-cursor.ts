/**
 * A cursor at the other end of a connection. A scan keeps a window of pages in flight, each of
 * `limits.messagePartBytes` at most. While the reader waits for pages, the window is twice what the
 * link delivers in the time of the fastest page. So few pages queue ahead of other calls.
 */

import type { TrackedRead, TrackRequest } from '../../../protocols/transaction/index.ts';
import { harmless, type KeyRange, must } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import {
  BlobReference,
  type StoreCursor,
  type StoreEntry,
  skipByReading,
} from '../../../storage/state/index.ts';
import { ListCursor } from '../../../store/scans/index.ts';
import type { Caller } from '../../frames/index.ts';
import { keepResource } from '../calls/binding.ts';
import type { FirstPage } from '../calls/codecs.ts';
import { methods } from '../calls/table.ts';

/** Reads of at least this many entries count as a scan. */
const scanEntriesMin = 100;
const pageEntriesMax = 4_096;
/** Entries that one call counts. It must end soon, also if they come from a disk. */
const skippedEntriesMin = 32_768;

/** The connection whose cursor keeps a large value from being deleted. */
export const holdersOfBlobs = new WeakMap<BlobReference, Caller>();

interface AskedPage {
  readonly entries: Promise<StoreEntry[]>;
  /** The pages that the link delivers in the time of the fastest; null until this one arrives. */
  capacity: number | null;
}

/** Invariant: `seek` discards the pages in flight, and all buffered entries. */
export class RemoteCursor implements StoreCursor {
  readonly opened: Promise<void>;
  readonly #caller: Caller;
  readonly #number: number;
  readonly #release: () => void;
  #target: Uint8Array | null = null;
  /** Entries that were received and not yet returned. */
  #entries: StoreEntry[];
  #asked: AskedPage[] = [];
  /** The pages to keep in flight, and the entries that the last page has asked for. */
  #window = 2;
  #pageEntries = 0;
  #fastestMs = Number.POSITIVE_INFINITY;
  #isCounted = false;

  /** `opened` is the call that opens the cursor under this number. */
  constructor(caller: Caller, number: number, opened: Promise<void>, first: StoreEntry[] = []) {
    this.#entries = first;
    this.#caller = caller;
    this.#number = number;
    this.opened = opened;
    this.#release = keepResource(caller, number);
    opened.catch(harmless('`nextv` awaits it'));
  }

  async nextv(count: number): Promise<StoreEntry[]> {
    if (this.#entries.length === 0) {
      const isFirst = this.#asked.length === 0;
      const page = this.#asked.shift() ?? this.#ask(count);
      const isAwaited = page.capacity === null;
      // The second page is requested with the first, so that a short scan takes one round trip.
      if (isFirst) this.#readAhead(count);
      [, this.#entries] = await Promise.all([this.opened, page.entries]);
      for (const [, value] of this.#entries) {
        if (value instanceof BlobReference) holdersOfBlobs.set(value, this.#caller);
      }
      const most = isAwaited ? limits.scanWindowPages : this.#window;
      this.#window = Math.min(most, Math.round(2 * (page.capacity ?? 0)) || 1);
      if (this.#entries.length > 0) this.#readAhead(count);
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
    if (this.#asked.length > 0) return skipByReading(this);
    const counted = this.#caller.call(methods.skipEntries, this.#number, skippedEntriesMin);
    const [, count] = await Promise.all([this.opened, counted]);
    this.#isCounted = count < skippedEntriesMin;
    return count + this.#entries.splice(0).length;
  }

  seek(target: Uint8Array): void {
    this.#target = Uint8Array.from(target);
    this.#entries = [];
    this.#asked = [];
    this.#window = 1;
  }

  async close(): Promise<void> {
    this.#release();
  }

  #readAhead(count: number): void {
    while (count >= scanEntriesMin && this.#asked.length < this.#window) {
      this.#asked.push(this.#ask(Math.max(count, Math.min(2 * this.#pageEntries, pageEntriesMax))));
    }
  }

  #ask(count: number): AskedPage {
    const caller = this.#caller;
    const [target, askedMs] = [this.#target ?? undefined, caller.nowMs()];
    this.#target = null;
    this.#pageEntries = count;
    const call = async () => caller.call(methods.nextEntries, this.#number, count, target);
    const page: AskedPage = { entries: call(), capacity: null };
    const inFlight = 1 + this.#asked.filter(({ capacity }) => capacity === null).length;
    page.entries.then(() => {
      const tookMs = caller.nowMs() - askedMs;
      this.#fastestMs = Math.min(this.#fastestMs, tookMs);
      page.capacity = tookMs > 0 ? (inFlight * this.#fastestMs) / tookMs : 0;
    }, harmless('its read awaits it'));
    return page;
  }
}

/** Makes a call that opens a cursor under a new number, and is answered with its first page. */
export async function openWithPage<Head>(
  caller: Caller,
  range: KeyRange,
  open: (number: number) => Promise<Head & FirstPage<StoreEntry[]>>,
) {
  const number = caller.newResource();
  // Keeps the connection from the answer until the cursor has its own pin.
  const unpin = caller.pin();
  try {
    const { state, page, ...head } = await open(number);
    if (state === 'refused') return { ...head, cursor: null };
    if (state === 'whole') return { ...head, cursor: new ListCursor(page, range) };
    const cursor = new RemoteCursor(caller, number, Promise.resolve(), page);
    return { ...head, cursor, mustMove: async () => caller.call(methods.mustMove, number) };
  } finally {
    unpin();
  }
}

/** See ShardCommits. */
export async function trackAt(
  caller: Caller,
  shard: number,
  request: TrackRequest,
): Promise<TrackedRead> {
  const { scan, keepMs, wallMs = null } = request;
  if (scan === undefined) return caller.call(methods.trackReads, shard, request);
  const { cursor, ...read } = await openWithPage(caller, scan.range, (number) => {
    return caller.call(methods.trackScan, shard, number, keepMs, wallMs, scan);
  });
  return { ...read, values: [], cursor: must(cursor, 'no leader refuses it') };
}
