/**
 * Blobs that wait for repair: least redundancy first, then oldest first. Lost blobs come last,
 * since they need a device to return. A failed repair is parked with exponential back-off, so it
 * never blocks others.
 *
 *   ready <--> taken (being repaired) --> done
 *     ^--- parked <--/
 *
 * Ready and parked blobs have a heap each. A blob that moves is pushed again with a new version,
 * and items with an old version are skipped.
 */

import TinyQueue from 'tinyqueue';
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

interface QueuedBlob {
  readonly blob: number;
  /** How many more fragments may be lost. */
  spare: number;
  readonly sinceMs: number;
  attempts: number;
  readyAtMs: number;
  version: number;
  isTaken: boolean;
}

/** Copies the sort keys, because those of the entry may change while the item is in a heap. */
interface Item {
  readonly entry: QueuedBlob;
  readonly version: number;
  readonly rank: number;
  readonly readyAtMs: number;
}

export class RepairQueue {
  readonly #entries = new Map<number, QueuedBlob>();
  readonly #ready = new TinyQueue<Item>([], byUrgency);
  readonly #parked = new TinyQueue<Item>([], (a, b) => a.readyAtMs - b.readyAtMs);

  /** Blobs that wait or are taken, parked ones included. */
  get size(): number {
    return this.#entries.size;
  }

  has(blob: number): boolean {
    return this.#entries.has(blob);
  }

  /**
   * Whether to admit a blob that lacks no fragment. A new zone may move every blob, so half of the
   * queue is kept free for incomplete blobs.
   */
  admitsWhole(blob: number): boolean {
    return this.has(blob) || this.size < limits.repairQueueMax / 2;
  }

  isTaken(blob: number): boolean {
    return this.#entries.get(blob)?.isTaken === true;
  }

  /**
   * Queues a blob, or updates its redundancy. Returns false if the queue is full, unless
   * `isForced`; the next survey finds the blob again.
   */
  add(blob: number, spare: number, nowMs: number, isForced = false): boolean {
    const known = this.#entries.get(blob);
    if (known === undefined) {
      if (this.#entries.size >= limits.repairQueueMax && !isForced) return false;
      const fresh = { attempts: 0, readyAtMs: nowMs, version: 0, isTaken: false };
      const entry = { blob, spare, sinceMs: nowMs, ...fresh };
      this.#entries.set(blob, entry);
      this.#push(this.#ready, entry);
      return true;
    }
    if (spare === known.spare) return true;
    // A blob that lost more redundancy is retried at once, unless it is lost.
    if (spare < known.spare && spare >= 0) known.readyAtMs = Math.min(known.readyAtMs, nowMs);
    known.spare = spare;
    if (known.isTaken) return true;
    this.#push(known.readyAtMs <= nowMs ? this.#ready : this.#parked, known);
    return true;
  }

  /** Takes up to `count` ready blobs. The caller ends each with `done`, `park` or `giveBack`. */
  take(nowMs: number, count: number): number[] {
    this.#promoteDue(nowMs);
    const taken: number[] = [];
    while (taken.length < count) {
      const item = this.#peekReady();
      if (item === undefined) break;
      this.#ready.pop();
      assert(!item.entry.isTaken, 'a blob has one repair at a time');
      item.entry.isTaken = true;
      taken.push(item.entry.blob);
    }
    return taken;
  }

  /** Returns a taken blob without counting an attempt. */
  giveBack(blob: number): void {
    const entry = this.#entries.get(blob);
    if (entry === undefined) return;
    entry.isTaken = false;
    this.#push(this.#ready, entry);
  }

  done(blob: number): void {
    const entry = this.#entries.get(blob);
    if (entry === undefined) return;
    entry.version += 1;
    this.#entries.delete(blob);
  }

  /** Retries after 60 s, then 120 s, ... up to 64 minutes. */
  park(blob: number, nowMs: number): void {
    const entry = this.#entries.get(blob);
    if (entry === undefined) return;
    const doublings = Math.min(entry.attempts, limits.repairRetryDoublings);
    entry.attempts += 1;
    entry.readyAtMs = nowMs + limits.repairRetryMs * 2 ** doublings;
    entry.isTaken = false;
    this.#push(this.#parked, entry);
  }

  /** Ends the back-off of the chosen blobs. */
  unpark(nowMs: number, isChosen: (blob: number) => boolean = () => true): void {
    for (const entry of this.#entries.values()) {
      if (entry.isTaken || entry.readyAtMs <= nowMs || !isChosen(entry.blob)) continue;
      entry.readyAtMs = nowMs;
      this.#push(this.#ready, entry);
    }
  }

  hasReady(nowMs: number): boolean {
    this.#promoteDue(nowMs);
    return this.#peekReady() !== undefined;
  }

  checkInvariants(): void {
    const items = [...this.#ready.data, ...this.#parked.data];
    const current = items.filter(({ entry, version }) => version === entry.version);
    for (const { entry } of current) {
      const isWaiting = this.#entries.get(entry.blob) === entry && !entry.isTaken;
      assert(isWaiting, 'only a waiting blob is ready or parked');
    }
    const waiting = [...this.#entries.values()].filter(({ isTaken }) => !isTaken);
    assert(current.length === waiting.length, 'each waiting blob is ready or parked, once');
  }

  #peekReady(): Item | undefined {
    for (let item = this.#ready.peek(); item !== undefined; item = this.#ready.peek()) {
      if (item.version === item.entry.version) return item;
      this.#ready.pop();
    }
    return undefined;
  }

  /** Moves parked blobs whose back-off has ended to the ready heap. */
  #promoteDue(nowMs: number): void {
    for (let item = this.#parked.peek(); item !== undefined; item = this.#parked.peek()) {
      const { entry, version } = item;
      const isStale = version !== entry.version;
      if (!isStale && entry.readyAtMs > nowMs) return;
      this.#parked.pop();
      if (!isStale) this.#push(this.#ready, entry);
    }
  }

  #push(heap: TinyQueue<Item>, entry: QueuedBlob): void {
    entry.version += 1;
    const { version, readyAtMs } = entry;
    heap.push({ entry, version, rank: rankOf(entry), readyAtMs });
    // Bounds the number of stale items.
    if (heap.length > 2 * this.#entries.size + 64) {
      const items = Array.from({ length: heap.length }, () => heap.pop() as Item);
      for (const item of items) if (item.version === item.entry.version) heap.push(item);
    }
  }
}

function byUrgency(a: Item, b: Item): number {
  if (a.rank !== b.rank) return a.rank - b.rank;
  return a.entry.sinceMs - b.entry.sinceMs || a.entry.blob - b.entry.blob;
}

function rankOf({ spare }: QueuedBlob): number {
  return spare < 0 ? Number.POSITIVE_INFINITY : spare;
}
