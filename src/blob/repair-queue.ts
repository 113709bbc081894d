/**
 * Blobs that wait to be repaired: those that can lose the least come first, then those that wait
 * longest. What is lost already comes last: it waits for devices to come back. A blob that could
 * not be repaired is parked and tried again, ever more rarely, and never stands in the way of the
 * others.
 *
 *   ready <--> taken (it is being repaired) --> done
 *     ^--- parked <--/
 *
 * Ready and parked blobs are in a heap each, those that are taken in none. A blob that changes its
 * place is pushed anew under another version; what is in the heaps under an older one is passed
 * over when it comes up.
 */
import TinyQueue from 'tinyqueue';
import { limits } from '../config/index.js';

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

/** Holds the order's keys as they were: those of the entry may change while it is in a heap. */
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

  isTaken(blob: number): boolean {
    return this.#entries.get(blob)?.isTaken === true;
  }

  /**
   * Puts a blob in line, or takes note of what it can lose by now. False when the queue is full:
   * the next survey finds it again.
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
    // What is worse than it was is tried at once, unless it is beyond help.
    if (spare < known.spare && spare >= 0) known.readyAtMs = Math.min(known.readyAtMs, nowMs);
    known.spare = spare;
    if (known.isTaken) return true;
    this.#push(known.readyAtMs <= nowMs ? this.#ready : this.#parked, known);
    return true;
  }

  /** Up to `count` blobs to repair now, the first ones; they are the caller's until told back. */
  take(nowMs: number, count: number): number[] {
    this.#ripen(nowMs);
    const taken: number[] = [];
    while (taken.length < count) {
      const item = this.#peekReady();
      if (item === undefined) break;
      this.#ready.pop();
      item.entry.isTaken = true;
      taken.push(item.entry.blob);
    }
    return taken;
  }

  /** A blob that was taken is in line again, as if it had not been. */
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

  /** Tries again in 60 s, then 120 s, ... up to 64 minutes. */
  park(blob: number, nowMs: number): void {
    const entry = this.#entries.get(blob);
    if (entry === undefined) return;
    const doublings = Math.min(entry.attempts, limits.repairRetryDoublings);
    entry.attempts += 1;
    entry.readyAtMs = nowMs + limits.repairRetryMs * 2 ** doublings;
    entry.isTaken = false;
    this.#push(this.#parked, entry);
  }

  /** Everything may be tried at once: something changed. */
  unpark(nowMs: number, isChosen: (blob: number) => boolean = () => true): void {
    for (const entry of this.#entries.values()) {
      if (entry.isTaken || entry.readyAtMs <= nowMs || !isChosen(entry.blob)) continue;
      entry.readyAtMs = nowMs;
      this.#push(this.#ready, entry);
    }
  }

  /** True while a blob may be repaired now. */
  hasReady(nowMs: number): boolean {
    this.#ripen(nowMs);
    return this.#peekReady() !== undefined;
  }

  #peekReady(): Item | undefined {
    for (let item = this.#ready.peek(); item !== undefined; item = this.#ready.peek()) {
      if (item.version === item.entry.version) return item;
      this.#ready.pop();
    }
    return undefined;
  }

  /** Parked blobs whose time has come are ready. */
  #ripen(nowMs: number): void {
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
    // What is stale never outnumbers the rest by much.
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
