/**
 * Counters, gauges and histograms for the hot path. Each is a view of slots of an arena.
 *
 * The slots are aligned 64-bit floats with one writer each, so a reader in another thread never
 * sees a torn value. Counts are exact up to 2^53.
 */

/** Monotonic: `add` takes non-negative numbers. */
export class Counter {
  readonly #slots: Float64Array;
  readonly #at: number;

  constructor(slots: Float64Array, at: number) {
    this.#slots = slots;
    this.#at = at;
  }

  inc(): void {
    (this.#slots[this.#at] as number)++;
  }

  add(amount: number): void {
    (this.#slots[this.#at] as number) += amount;
  }
}

/** Goes up and down. Set it in one region only: a reader adds the regions up. */
export class Gauge {
  readonly #slots: Float64Array;
  readonly #at: number;

  constructor(slots: Float64Array, at: number) {
    this.#slots = slots;
    this.#at = at;
  }

  set(value: number): void {
    this.#slots[this.#at] = value;
  }

  add(amount: number): void {
    (this.#slots[this.#at] as number) += amount;
  }
}

/**
 * Counts of observations by upper bound. Slots: one for each bound, one for observations above the
 * last bound, and the sum of all observations.
 */
export class Histogram {
  readonly #slots: Float64Array;
  readonly #at: number;
  readonly #bounds: Float64Array;

  constructor(slots: Float64Array, at: number, bounds: readonly number[]) {
    this.#slots = slots;
    this.#at = at;
    this.#bounds = Float64Array.from(bounds);
  }

  /** Bounds are inclusive, as in Prometheus. Negative numbers and NaN count as 0. */
  observe(value: number): void {
    let seen = 0;
    if (value > 0) seen = value;
    const bounds = this.#bounds;
    let low = 0;
    let high = bounds.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (seen <= (bounds[middle] as number)) high = middle;
      else low = middle + 1;
    }
    (this.#slots[this.#at + low] as number)++;
    (this.#slots[this.#at + bounds.length + 1] as number) += seen;
  }
}
