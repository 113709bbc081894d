/**
 * The first slots with one prefix, in memory. A scan goes on from the last slot and a watch adds
 * the new ones, so no read passes the deletions of earlier jobs twice.
 */
import { compareSlots, type JobSlot, timeIn } from './slots.ts';

export type SlotScan = (prefix: JobSlot, gte: JobSlot, limit: number) => Promise<JobSlot[]>;

/** Slots that a scan reads beyond those that are needed. */
const readAhead = 256;
const slotsMax = 1_024;

/**
 * Invariant: each stored slot before `#unread` is in `#slots`, taken, or on its way in the watch.
 * The window may also have slots that are gone, so a step checks each against its job.
 */
export class SlotWindow {
  readonly #prefix: JobSlot;
  readonly #scan: SlotScan;
  /** Ascending, and before `#unread`. */
  readonly #slots: JobSlot[] = [];
  /** The next scan begins here; null if the window has all slots. */
  #unread: JobSlot | null;

  constructor(prefix: JobSlot, scan: SlotScan) {
    this.#prefix = prefix;
    this.#scan = scan;
    this.#unread = prefix;
  }

  /** The time of the first slot: Infinity for none, and -Infinity if only a scan can tell. */
  get firstMs(): number {
    const [first] = this.#slots;
    if (first !== undefined) return timeIn(first);
    return this.#unread === null ? Infinity : -Infinity;
  }

  add(slot: JobSlot): void {
    if (this.#unread !== null && compareSlots(slot, this.#unread) >= 0) return;
    const at = this.#indexFor(slot);
    if (!this.#isAt(at, slot)) this.#slots.splice(at, 0, slot);
    if (this.#slots.length > slotsMax) this.#unread = this.#slots.pop() ?? null;
  }

  delete(slot: JobSlot): void {
    const at = this.#indexFor(slot);
    if (this.#isAt(at, slot)) this.#slots.splice(at, 1);
  }

  /** Removes and returns the first slots, up to a time. One call at a time. */
  async take(count: number, untilMs = Infinity): Promise<JobSlot[]> {
    await this.fill(count);
    const end = this.#slots.findIndex((slot, at) => at >= count || timeIn(slot) > untilMs);
    return this.#slots.splice(0, end < 0 ? count : end);
  }

  /** Scans if it has fewer slots than this. */
  async fill(count: number): Promise<void> {
    const from = this.#unread;
    if (from !== null && this.#slots.length < count) await this.#read(from, count + readAhead);
  }

  async #read(from: JobSlot, limit: number): Promise<void> {
    // The watch may add slots that the scan does not see.
    this.#unread = null;
    const slots = await this.#scan(this.#prefix, from, limit);
    const last = slots[limit - 1];
    if (last !== undefined) this.#cutAt(last);
    for (const slot of slots) this.add(slot);
  }

  #cutAt(slot: JobSlot): void {
    if (this.#unread === null || compareSlots(slot, this.#unread) < 0) this.#unread = slot;
    this.#slots.length = this.#indexFor(slot);
  }

  #isAt(at: number, slot: JobSlot): boolean {
    return compareSlots(this.#slots[at] ?? [], slot) === 0;
  }

  #indexFor(slot: JobSlot): number {
    let low = 0;
    let high = this.#slots.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareSlots(this.#slots[middle] as JobSlot, slot) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
