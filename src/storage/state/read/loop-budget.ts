/**
 * Bounds how long reads from memory block the event loop. Their promises settle without a turn of
 * the loop, so callers that read in a tight loop would starve timers and sockets.
 */
import { isBytes } from '../../../runtime/base/index.js';

/** About 2 ms, in the units of `costs`. */
const budget = 10_000;

/** Rough times, in units of 0.2 us. */
export const costs = {
  cachedString: 3,
  cachedValue: 10,
  slice: 30,
  entry: 2,
} as const;

/** For copying and decoding a value: a unit for 128 bytes. JSON takes several times as long. */
export function costOfValue(value: unknown): number {
  return typeof value === 'string' || isBytes(value) ? value.length >>> 7 : 0;
}

export function costOfPacked(entries: number, bytes: number): number {
  return costs.entry * entries + (bytes >>> 7);
}

export function costOfNs(ns: number): number {
  return (ns / 200) | 0;
}

export class LoopBudget {
  readonly #wait: () => Promise<unknown>;
  #spent = 0;
  /** Set while the budget is spent; all readers await it for one turn of the event loop. */
  turn: Promise<void> | null = null;

  /** `wait` settles in a later turn of the event loop. */
  constructor(wait: () => Promise<unknown>) {
    this.#wait = wait;
  }

  /**
   * Whether the budget is spent twice over, so that further reads must go to threads. That can
   * happen because each reader reads before it waits for the turn, so as not to see later writes.
   */
  get isOverdrawn(): boolean {
    return this.#spent >= 2 * budget;
  }

  /** Returns the result of a read, after the turn if the budget is spent. */
  spend<T>(cost: number, result: T): T | Promise<T> {
    this.charge(cost);
    return this.turn === null ? result : this.turn.then(() => result);
  }

  charge(cost: number): void {
    this.#spent += cost;
    if (this.#spent >= budget) this.turn ??= this.#wait().then(this.#renew, this.#renew);
  }

  /** Resets the budget when the event loop has turned for another reason. */
  turned(): void {
    this.#spent = 0;
  }

  readonly #renew = (): void => {
    this.#spent = 0;
    this.turn = null;
  };
}
