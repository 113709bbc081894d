/**
 * Keeps a leader recording its recent writes, so that it can validate remote transactions. These do
 * not report their end, so each asks for a duration.
 */
import { assert } from '../../../runtime/base/index.ts';
import type { Timers } from '../../../runtime/io/index.ts';
import type { Reader, RecentWrites } from '../common/recent-writes.ts';

export interface RecordedForDeps {
  readonly recentWrites: RecentWrites;
  readonly begin: () => Reader;
  readonly timers: Timers;
  /** Monotonic time, in milliseconds. */
  readonly nowMs: () => number;
}

/** Recording lasts this much longer than requested, so that the next transactions can share it. */
const sharedFactor = 1.25;
/** Longest delay of a timer, in milliseconds. */
const delayMsMax = 2 ** 31 - 1;

/** Invariant: each reader that this class begins ends once, by its timer or by `stop`. */
export class RecordedFor {
  readonly #deps: RecordedForDeps;
  /** The function that ends each reader. */
  readonly #ends = new Set<() => void>();
  #untilMs = Number.NEGATIVE_INFINITY;

  constructor(deps: RecordedForDeps) {
    this.#deps = deps;
  }

  /** Ensures that all writes from now on are recorded for at least `keepMs`. */
  keep(keepMs: number): void {
    const { recentWrites, begin, timers, nowMs } = this.#deps;
    if (nowMs() + keepMs <= this.#untilMs && recentWrites.isRecording) return;
    const reader = begin();
    const lastsMs = Math.min(sharedFactor * keepMs, delayMsMax);
    this.#untilMs = nowMs() + lastsMs;
    const end = (): void => {
      timer.cancel();
      const wasOpen = this.#ends.delete(end);
      assert(wasOpen, 'a recording ends once');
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
