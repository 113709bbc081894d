/**
 * Delays the answer to a long write, so that its client leaves the node to others for a while.
 *
 * Slices are not enough for writes. Most of their work runs in the threads of the log, the state
 * and the compactions, on every replica, and a short call then waits for a core. The rest follows
 * the commit, so no key stays locked for it. It is measured in the event loop's working time, so a
 * slow disk or a distant replica does not lengthen it.
 */
import { limits } from '../../runtime/config/index.ts';
import type { Timing } from '../../runtime/io/index.ts';

export interface LoopTiming extends Timing {
  /** Time in which the event loop has not waited, in milliseconds. */
  readonly busyMs: () => number;
}

/** The rests of one connection. Writes that overlap are charged once for their common time. */
export class WriteRests {
  readonly #time: LoopTiming;
  readonly #othersCalls: () => number;
  /** The value of `busyMs` up to which writes were charged. */
  #chargedMs = 0;
  #endsMs = Number.NEGATIVE_INFINITY;

  /** `othersCalls` counts the short calls of all other connections. */
  constructor(time: LoopTiming, othersCalls: () => number) {
    this.#time = time;
    this.#othersCalls = othersCalls;
  }

  /** Runs a write, which rests only if it succeeded and a short call arrived meanwhile. */
  async run<T>(write: () => Promise<T>): Promise<T> {
    const { clock, timers, busyMs } = this.#time;
    const began = { atMs: clock.monotonicMs(), busyMs: busyMs(), calls: this.#othersCalls() };
    const answer = await write();
    if (this.#othersCalls() === began.calls) return answer;
    const fromMs = Math.max(began.busyMs, this.#chargedMs);
    this.#chargedMs = busyMs();
    const spanMs = (this.#chargedMs - fromMs) * limits.longWriteStretch;
    const nowMs = clock.monotonicMs();
    const endsMs = Math.max(began.atMs, this.#endsMs) + spanMs;
    this.#endsMs = Math.min(endsMs, nowMs + limits.longWriteRestMsMax);
    if (this.#endsMs <= nowMs) return answer;
    return new Promise((resolve) => timers.after(this.#endsMs - nowMs, () => resolve(answer)));
  }
}
