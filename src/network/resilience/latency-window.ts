/** A percentile of the newest latencies. */
import { limits } from '../../runtime/config/index.ts';

/** The percentile is recomputed after this many samples. */
const refreshEvery = 32;

export class LatencyWindow {
  readonly #latencies = new Float64Array(limits.latencyWindow);
  readonly #share: number;
  #seen = 0;
  #percentileMs: number;

  /** `share` is the quantile, from 0 to 1. Its value is `firstMs` until there are samples. */
  constructor(share: number, firstMs: number) {
    this.#share = share;
    this.#percentileMs = firstMs;
  }

  observe(tookMs: number): void {
    this.#latencies[this.#seen % this.#latencies.length] = tookMs;
    this.#seen++;
    if (this.#seen % refreshEvery !== 0) return;
    const sorted = this.#latencies.slice(0, this.#seen).sort();
    this.#percentileMs = sorted[Math.ceil(this.#share * sorted.length) - 1] as number;
  }

  get percentileMs(): number {
    return this.#percentileMs;
  }
}
