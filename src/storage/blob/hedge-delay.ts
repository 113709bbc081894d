/**
 * The delay before a read is hedged: mean plus deviation of recent reads, scaled by size, as TCP
 * estimates its retransmission timeout (RFC 6298).
 */
import { MiB } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';

/** Gains of RFC 6298, and its factor for the deviation. */
const meanGain = 1 / 8;
const deviationGain = 1 / 4;
const deviations = 4;

export class HedgeDelay {
  #mean = 0;
  #deviation = 0;
  #isFirst = true;

  /** The hedge delay for a read of `bytes`, in milliseconds. */
  after(bytes: number): number {
    const each = this.#mean + deviations * this.#deviation;
    return Math.max(limits.blobHedgeMsMin, each * unitsOf(bytes));
  }

  observe(bytes: number, tookMs: number): void {
    const each = tookMs / unitsOf(bytes);
    if (this.#isFirst) {
      this.#isFirst = false;
      this.#mean = each;
      this.#deviation = each / 2;
      return;
    }
    const error = Math.abs(each - this.#mean);
    this.#deviation += deviationGain * (error - this.#deviation);
    this.#mean += meanGain * (each - this.#mean);
  }
}

/** The fixed cost of a read is about that of one MiB. */
function unitsOf(bytes: number): number {
  return 1 + bytes / MiB;
}
