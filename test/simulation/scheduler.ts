/**
 * Virtual time: things happen in the order of their time, then of being planned. After each one
 * all microtasks run, so that promises are settled before anything else happens.
 */
import { setFlagsFromString } from 'node:v8';
import { runInThisContext } from 'node:vm';

/** Something that is planned; `isCancelled`: it does not happen, and is not counted. */
export interface Happening {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
  isCancelled: boolean;
}

setFlagsFromString('--allow-natives-syntax');
const drainMicrotasks = runInThisContext('() => %PerformMicrotaskCheckpoint()') as () => void;

/** Things that may happen at one time before somebody goes round in a circle. */
const standingMax = 20_000;

export class Scheduler {
  readonly #heap: Happening[] = [];
  #nowMs = 0;
  #order = 0;
  #count = 0;
  #standing = 0;
  #endOfTurn: (() => void)[] = [];

  /** Called after each happening and its microtasks, to check invariants. */
  afterStep: () => void = () => undefined;

  get nowMs(): number {
    return this.#nowMs;
  }

  /** Things that happened so far. */
  get count(): number {
    return this.#count;
  }

  after(delayMs: number, run: () => void): Happening {
    const atMs = this.#nowMs + Math.max(0, delayMs);
    const happening = { atMs, order: this.#order++, run, isCancelled: false };
    this.#push(happening);
    return happening;
  }

  /** Runs a task when what happens now is over, before anything else happens. */
  readonly endOfTurn = (task: () => void): void => {
    this.#endOfTurn.push(task);
  };

  /** Runs what is due up to a time; stops early when `until` holds. */
  run(untilMs: number, until: () => boolean = () => false): void {
    for (;;) {
      const next = this.#heap[0];
      if (next === undefined || next.atMs > untilMs) break;
      this.#pop();
      if (next.isCancelled) continue;
      this.#standing = next.atMs > this.#nowMs ? 0 : this.#standing + 1;
      if (this.#standing > standingMax) throw new Error('livelock: time does not go on');
      this.#nowMs = next.atMs;
      this.#count++;
      next.run();
      this.#endTurn();
      this.afterStep();
      if (until()) return;
    }
    this.#nowMs = Math.max(this.#nowMs, untilMs);
  }

  #endTurn(): void {
    drainMicrotasks();
    while (this.#endOfTurn.length > 0) {
      const tasks = this.#endOfTurn;
      this.#endOfTurn = [];
      for (const task of tasks) task();
      drainMicrotasks();
    }
  }

  #push(happening: Happening): void {
    const heap = this.#heap;
    let at = heap.push(happening) - 1;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      if (!isBefore(happening, heap[parent] as Happening)) break;
      heap[at] = heap[parent] as Happening;
      at = parent;
    }
    heap[at] = happening;
  }

  #pop(): void {
    const heap = this.#heap;
    const last = heap.pop() as Happening;
    if (heap.length === 0) return;
    let at = 0;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= heap.length) break;
      const right = child + 1;
      if (right < heap.length && isBefore(heap[right] as Happening, heap[child] as Happening)) {
        child = right;
      }
      if (!isBefore(heap[child] as Happening, last)) break;
      heap[at] = heap[child] as Happening;
      at = child;
    }
    heap[at] = last;
  }
}

function isBefore(a: Happening, b: Happening): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
