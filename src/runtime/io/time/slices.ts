/**
 * Slices of long calls. A node runs one slice at a time between two polls of its sockets, so a
 * short call waits for one slice, however many long calls are open.
 */
import { assert } from '../../base/index.ts';
import { limits } from '../../config/index.ts';
import type { Timing } from './clock.ts';

/** Awaited before each slice of a call. Null: the slice may run at once. */
export type SlicePace = () => Promise<void> | null;

/**
 * Runs `work` for the indexes from 0 to `count`, in slices of at most `size`. `work` returns the
 * bytes that it has handled, which size the next slice; so the first slice is short.
 */
export async function inSlices(
  count: number,
  size: number,
  pace: SlicePace,
  work: (from: number, to: number) => number | Promise<number>,
): Promise<void> {
  for (let from = 0, next = Math.ceil(size / 8); from < count;) {
    const to = Math.min(count, from + next);
    await pace();
    const fitting = Math.ceil(((to - from) * limits.sliceBytes) / (await work(from, to)));
    [from, next] = [to, Math.min(size, fitting)];
  }
}

/**
 * Gives the clients with waiting slices a turn each, round-robin.
 *
 * Invariant: a turn is scheduled exactly while `#waiting` has a client. It has no empty queue.
 */
export class SliceTurns {
  readonly #time: Timing;
  readonly #waiting = new Map<string, Set<() => void>>();
  #scheduledMs = 0;
  /** Until then, slices need no turn. */
  #creditEndsMs = Number.NEGATIVE_INFINITY;

  constructor(time: Timing) {
    this.#time = time;
  }

  paceOf(client: string): SlicePace {
    return () => {
      if (this.#time.clock.monotonicMs() < this.#creditEndsMs) return null;
      if (this.#waiting.size === 0) this.#schedule();
      const queue = this.#waiting.getOrInsertComputed(client, () => new Set());
      return new Promise((resolve) => queue.add(resolve));
    };
  }

  /** Deferred twice: the answers to the calls of this poll are deferred, too, and must go first. */
  #schedule(): void {
    const { clock, timers } = this.#time;
    this.#scheduledMs = clock.monotonicMs();
    timers.defer(() => timers.defer(this.#grant));
  }

  readonly #grant = (): void => {
    const [[client, queue] = []] = this.#waiting;
    const [resume] = queue ?? [];
    assert(client !== undefined && queue !== undefined && resume !== undefined, 'a slice waits');
    queue.delete(resume);
    this.#waiting.delete(client);
    if (queue.size > 0) this.#waiting.set(client, queue);
    // On a busy loop, slices would starve without a share of the time that the other work took.
    const nowMs = this.#time.clock.monotonicMs();
    const isBusy = nowMs - this.#scheduledMs >= limits.sliceBusyMs;
    this.#creditEndsMs = isBusy ? nowMs + limits.sliceBusyMs / 2 : nowMs;
    if (this.#waiting.size > 0) this.#schedule();
    resume();
  };
}
