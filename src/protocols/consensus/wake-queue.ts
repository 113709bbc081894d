/**
 * Wake-up times of many items in a binary heap, earliest first. A postponed time stays in the heap
 * until it is due; then the item is rescheduled.
 */
interface WakeEntry<T> {
  readonly atMs: number;
  readonly item: T;
}

export class WakeQueue<T> {
  readonly #heap: WakeEntry<T>[] = [];
  /** The earliest entry of an item. */
  readonly #planned = new Map<T, number>();

  /** No later than the earliest wake-up; Infinity when there is none. */
  get nextMs(): number {
    return this.#heap[0]?.atMs ?? Number.POSITIVE_INFINITY;
  }

  get size(): number {
    return this.#heap.length;
  }

  /** Schedules the item for `atMs`; Infinity for never. */
  plan(item: T, atMs: number): void {
    if (atMs >= (this.#planned.get(item) ?? Number.POSITIVE_INFINITY)) return;
    this.#planned.set(item, atMs);
    this.#push({ atMs, item });
  }

  forget(item: T): void {
    this.#planned.delete(item);
  }

  /** Returns each due item once, judged by its current wake-up time; reschedules the others. */
  takeDue(nowMs: number, wakeAtOf: (item: T) => number): T[] {
    if (this.nextMs > nowMs) return [];
    const due: T[] = [];
    const later: WakeEntry<T>[] = [];
    while (this.nextMs <= nowMs) {
      const { item, atMs } = this.#pop();
      if (this.#planned.get(item) !== atMs) continue;
      this.#planned.delete(item);
      const wakeAtMs = wakeAtOf(item);
      if (wakeAtMs <= nowMs) due.push(item);
      else later.push({ item, atMs: wakeAtMs });
    }
    for (const { item, atMs } of later) this.plan(item, atMs);
    return due;
  }

  #push(entry: WakeEntry<T>): void {
    const heap = this.#heap;
    let at = heap.length;
    while (at > 0) {
      const up = (at - 1) >> 1;
      const parent = heap[up] as WakeEntry<T>;
      if (parent.atMs <= entry.atMs) break;
      heap[at] = parent;
      at = up;
    }
    heap[at] = entry;
  }

  #pop(): WakeEntry<T> {
    const heap = this.#heap;
    const top = heap[0] as WakeEntry<T>;
    const last = heap.pop() as WakeEntry<T>;
    if (heap.length > 0) this.#sink(last);
    return top;
  }

  #sink(entry: WakeEntry<T>): void {
    const heap = this.#heap;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      const right = heap[child + 1];
      if (right !== undefined && right.atMs < (heap[child] as WakeEntry<T>).atMs) child++;
      const below = heap[child] as WakeEntry<T>;
      if (below.atMs >= entry.atMs) break;
      heap[at] = below;
      at = child;
    }
    heap[at] = entry;
  }
}
