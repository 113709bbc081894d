/** Tracks whether a queue of calls keeps growing although calls are answered. */
import { limits } from '../config/index.js';

export class QueueTrend {
  /** Calls without an answer. */
  open = 0;
  /** Answers so far. */
  answers = 0;
  /** Answers per millisecond in the newest interval that had any. */
  rate = 0;
  #growingIntervals = 0;
  #beganMs = Number.NEGATIVE_INFINITY;
  #answersBefore = 0;
  #least = 0;
  #most = 0;
  /** `#most` of the last interval, and of the one before it. */
  #mostBefore = [0, 0];

  /**
   * A caller that awaits its calls never exceeds its own number of them, however large: so its
   * shortest queue is not longer than an earlier longest one, again and again.
   */
  get isGrowing(): boolean {
    return this.#growingIntervals >= limits.overloadIntervals;
  }

  began(): void {
    if (++this.open > this.#most) this.#most = this.open;
  }

  ended(): void {
    this.answers++;
    if (--this.open < this.#least) this.#least = this.open;
  }

  /** True if an interval has ended. */
  advance(nowMs: number): boolean {
    const tookMs = nowMs - this.#beganMs;
    if (tookMs < limits.loadIntervalMs) return false;
    const [last = 0, earlier = 0] = this.#mostBefore;
    const answers = this.answers - this.#answersBefore;
    // Without answers the leader is missing, which says nothing about its capacity.
    if (answers > 0) {
      this.rate = answers / tookMs;
      this.#growingIntervals = this.#least > earlier ? this.#growingIntervals + 1 : 0;
    }
    this.#mostBefore = [this.#most, last];
    this.#least = this.open;
    this.#most = this.open;
    this.#beganMs = nowMs;
    this.#answersBefore = this.answers;
    return true;
  }
}
