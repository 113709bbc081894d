/**
 * Tells a long way from a long queue. Calls that still wait long under a limit either queue at a
 * slow peer or travel over a link that has become slower. Twice as many of them wait twice as long
 * in the first case, and no longer in the second.
 */
import { limits } from '../../runtime/config/index.js';

/** A wait that grows by this factor is that of a queue. */
const risenFactor = 1.25;

/** The call that filled the queue. */
interface FillingCall {
  readonly beganMs: number;
  readonly depth: number;
  /** Answers until its own. */
  left: number;
}

export class DepthProbe {
  /** Calls that the queue takes at least. */
  depth: number = limits.overloadedCallsMin;
  #timed: FillingCall | null = null;
  #waitMs = Number.POSITIVE_INFINITY;

  /** The time of an answer, if more calls were let in because of it; else 0. */
  get wayMs(): number {
    return this.depth > limits.overloadedCallsMin ? this.#waitMs : 0;
  }

  get isTiming(): boolean {
    return this.#timed !== null;
  }

  /** A call has filled the queue. */
  time(nowMs: number, depth: number): void {
    this.#timed = { beganMs: nowMs, depth, left: depth };
  }

  /** Counts an answer. True for that of the timed call: `judge` follows. */
  answered(): boolean {
    return this.#timed !== null && --this.#timed.left === 0;
  }

  /** A wait of up to `expectedMs` needs no explanation. */
  judge(nowMs: number, expectedMs: number): void {
    if (this.#timed === null) return;
    const { beganMs, depth } = this.#timed;
    const waitMs = nowMs - beganMs;
    // Two steps back for one forward, so that a queue ends up short.
    const next = waitMs > risenFactor * this.#waitMs ? depth / 4 : depth * 2;
    this.depth = Math.max(limits.overloadedCallsMin, waitMs > expectedMs ? Math.ceil(next) : 0);
    this.#waitMs = waitMs;
    this.#timed = null;
  }
}
