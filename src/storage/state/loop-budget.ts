/**
 * Bounds how long reads from memory keep the event loop. Their promises settle without a turn of
 * the loop, so callers that read in a circle would starve timers and sockets.
 */

/** About 2 ms, in the units of `costs`. */
const budget = 10_000;

/** Rough times, in units of 0.2 us. */
export const costs = {
  cachedString: 3,
  cachedValue: 10,
  peekedValue: 20,
  scan: 50,
  entry: 2,
} as const;

/** For copying and decoding a value: a unit for 128 bytes. JSON takes several times as long. */
export function costOfValue(value: unknown): number {
  return value instanceof Uint8Array || typeof value === 'string' ? value.length >>> 7 : 0;
}

export function costOfPacked(entries: number, bytes: number): number {
  return costs.scan + costs.entry * entries + (bytes >>> 7);
}

export function costOfEntries(entries: readonly (readonly unknown[])[]): number {
  let cost: number = costs.scan;
  for (const entry of entries) cost += costs.entry + costOfValue(entry[1]);
  return cost;
}

export class LoopBudget {
  readonly #wait: () => Promise<unknown>;
  #spent = 0;
  /** Set while the budget is spent: it resolves after a turn of the event loop, for all readers. */
  turn: Promise<void> | null = null;

  /** `wait` settles in a later turn of the event loop. */
  constructor(wait: () => Promise<unknown>) {
    this.#wait = wait;
  }

  /**
   * A reader that waits for the turn has made its read first, so that it sees no later write. Many
   * readers at once can spend the budget a second time in that way; further reads go to threads.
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

  /** The event loop has turned for another reason. */
  turned(): void {
    this.#spent = 0;
  }

  readonly #renew = (): void => {
    this.#spent = 0;
    this.turn = null;
  };
}
