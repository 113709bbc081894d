/**
 * Keeps a leader recording its writes for transactions in other processes. They never say that
 * they have ended, so each asks for a time.
 */
import type { Timers } from '../../../runtime/io/index.js';
import type { Reader, RecentWrites } from '../common/recent-writes.js';

export interface RecordedForDeps {
  readonly recentWrites: RecentWrites;
  readonly begin: () => Reader;
  readonly timers: Timers;
  /** Monotonic time, in milliseconds. */
  readonly nowMs: () => number;
}

/** A reader stays longer than was asked, so that the next transactions can share it. */
const sharedFactor = 1.25;
/** Longest delay of a timer, in milliseconds. */
const delayMsMax = 2 ** 31 - 1;

export class RecordedFor {
  readonly #deps: RecordedForDeps;
  /** The function that ends each reader. */
  readonly #ends = new Set<() => void>();
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: RecordedForDeps) {
    this.#deps = deps;
  }

  /** Writes after the newest version stay recorded for this many milliseconds. */
  keep(keepMs: number): void {
    const { recentWrites, begin, timers, nowMs } = this.#deps;
    if (nowMs() + keepMs <= this.#untilMs && recentWrites.isRecording) return;
    const reader = begin();
    const lastsMs = Math.min(sharedFactor * keepMs, delayMsMax);
    this.#untilMs = nowMs() + lastsMs;
    const end = (): void => {
      timer.cancel();
      this.#ends.delete(end);
      recentWrites.end(reader);
    };
    const timer = timers.after(lastsMs, end);
    this.#ends.add(end);
  }

  /** Called when this replica loses leadership. */
  stop(): void {
    for (const end of this.#ends) end();
    this.#untilMs = Number.NEGATIVE_INFINITY;
  }
}
