/** Tracks whether a queue of calls keeps growing although calls are answered. */
import { limits } from '../config/index.js';

/** Intervals between two that are compared: answers come in batches, which hide a short trend. */
const comparedIntervals = limits.overloadIntervals - 2;

export class QueueTrend {
  /** Calls without an answer. */
  open = 0;
  /** Answers so far. */
  answers = 0;
  /** Answers per millisecond in the last interval. */
  rate = 0;
  #growingIntervals = 0;
  #beganMs = Number.NEGATIVE_INFINITY;
  #answersBefore = 0;
  #least = 0;
  #most = 0;
  /** `#most` of earlier intervals, oldest first. */
  readonly #mostBefore = new Array<number>(comparedIntervals).fill(0);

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

  /** True if an interval has ended. One lasts until an answer, so an election is no trend. */
  advance(nowMs: number): boolean {
    const tookMs = nowMs - this.#beganMs;
    const answers = this.answers - this.#answersBefore;
    if (tookMs < limits.loadIntervalMs || (answers === 0 && this.open > 0)) return false;
    const earlier = this.#mostBefore.shift() as number;
    this.#mostBefore.push(this.#most);
    this.#growingIntervals = this.#least > earlier ? this.#growingIntervals + 1 : 0;
    this.rate = answers / tookMs;
    this.#least = this.open;
    this.#most = this.open;
    this.#beganMs = nowMs;
    this.#answersBefore = this.answers;
    return true;
  }
}
