/**
 * Distinguishes network latency from queueing, when calls stay slow under a load limit. The probe
 * doubles the calls in flight: in a queue they then wait twice as long, and on a slow link no
 * longer than before.
 */
import { limits } from '../../runtime/config/index.ts';

/** A wait that grows by this factor indicates a queue. */
const risenFactor = 1.25;

/** The call that is being timed, which was the last to fit into the queue. */
interface FillingCall {
  readonly beganMs: number;
  readonly depth: number;
  /** Answers that remain until this call's answer. */
  left: number;
}

export class DepthProbe {
  /** The minimum number of calls in flight that the load limit admits. */
  depth: number = limits.overloadedCallsMin;
  #timed: FillingCall | null = null;
  #waitMs = Number.POSITIVE_INFINITY;

  /** The measured latency if the probe has attributed it to the link; otherwise 0. */
  get wayMs(): number {
    return this.depth > limits.overloadedCallsMin ? this.#waitMs : 0;
  }

  get isTiming(): boolean {
    return this.#timed !== null;
  }

  /** Starts timing the call that has filled the queue. */
  time(nowMs: number, depth: number): void {
    this.#timed = { beganMs: nowMs, depth, left: depth };
  }

  /** Counts an answer. Returns true for the timed call's answer; then call `judge`. */
  answered(): boolean {
    return this.#timed !== null && --this.#timed.left === 0;
  }

  /** Sets the next depth from the timed wait. A wait of up to `expectedMs` resets the depth. */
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
