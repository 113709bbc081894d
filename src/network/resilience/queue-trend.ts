/**
 * Tracks whether a long queue of calls keeps growing although calls are answered. A single jump
 * does not count: an election causes one, and so do callers that each await their call.
 */
import { limits } from '../../runtime/config/index.js';

/** A long queue counts as growing once it has grown by `stepFactor`, `steps` times. */
const stepFactor = 1.5;
const steps = 2;

/** The growth of the queue since it became long. */
interface LongQueue {
  readonly sinceMs: number;
  /** The queue's length at the last growth step. */
  length: number;
  steps: number;
}

export class QueueTrend {
  /** Calls without an answer. */
  open = 0;
  /** Answers so far. */
  answers = 0;
  /** Answers per millisecond in the last interval. */
  rate = 0;
  /** The mean wait in the last interval, by Little's law; null if the queue was long. */
  waitMs: number | null = null;
  #long: LongQueue | null = null;
  #beganMs = Number.NEGATIVE_INFINITY;
  #answersBefore = 0;
  /** This field and the next three describe the current interval. */
  #wasEmpty = true;
  #most = 0;
  #calls = 0;
  /** The sum of the queue lengths that arriving calls found. */
  #ahead = 0;

  get isGrowing(): boolean {
    const long = this.#long;
    if (long === null || long.steps < steps) return false;
    return this.#beganMs - long.sinceMs >= limits.overloadAfterMs;
  }

  began(): void {
    this.#calls++;
    this.#ahead += this.open;
    if (++this.open > this.#most) this.#most = this.open;
  }

  ended(): void {
    this.answers++;
    if (--this.open === 0) this.#wasEmpty = true;
  }

  /**
   * Ends the current interval if it is due, and returns whether it did. An interval lasts at least
   * until an answer, because a saturated peer answers in ever larger batches. A queue counts as
   * long if its wait exceeds `longMs`.
   */
  advance(nowMs: number, longMs: number): boolean {
    const tookMs = nowMs - this.#beganMs;
    const answers = this.answers - this.#answersBefore;
    if (tookMs < limits.loadIntervalMs || (answers === 0 && this.open > 0)) return false;
    this.rate = answers / tookMs;
    this.#judge(nowMs, longMs);
    const isKnown = this.#long === null && this.#calls > 0 && answers > 0;
    this.waitMs = isKnown ? this.#ahead / this.#calls / this.rate : null;
    this.#calls = 0;
    this.#ahead = 0;
    this.#wasEmpty = this.open === 0;
    this.#most = this.open;
    this.#beganMs = nowMs;
    this.#answersBefore = this.answers;
    return true;
  }

  #judge(nowMs: number, longMs: number): void {
    const [length, long] = [this.#most, this.#long];
    const isLong = length > Math.max(this.rate * longMs, limits.overloadedCallsMin);
    if (!isLong) this.#long = null;
    else if (long === null || this.#wasEmpty || length * stepFactor < long.length) {
      this.#long = { sinceMs: nowMs, length, steps: 0 };
    } else if (length >= stepFactor * long.length) {
      long.length = length;
      long.steps++;
    }
  }
}
