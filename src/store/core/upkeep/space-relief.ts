/**
 * Frees space while the disk is full and the log accepts deletes only.
 *
 * A delete alone frees nothing: LevelDB keeps the value until it compacts its table, and the log
 * keeps the record until a snapshot follows. Both normally need many more writes, which a full disk
 * refuses. So deletes trigger them here.
 */
import type { TimerHandle, Timing } from '../../../runtime/io/index.js';

export interface SpaceReliefOptions extends Timing {
  /** Whether the disk is still full. */
  readonly isWanted: () => boolean;
  /** The newest record that is committed. */
  readonly committedIndex: () => number;
  /** See ShardSpace.free. */
  readonly free: () => Promise<boolean>;
  readonly failed: (error: unknown) => void;
}

/** Deletes within this many milliseconds share one compaction. */
const gatherMs = 100;
/** The pause before the next compaction, as a multiple of the last one's duration. */
const pauseFactor = 4;
/** Compactions of the same index. The second deletes tables that readers held during the first. */
const timesMax = 2;
/** Minimum pause before an incomplete compaction resumes. */
const resumeMs = 1_000;

/** Invariant: one compaction runs at a time, and none begins after `close`. */
export class SpaceRelief {
  readonly #options: SpaceReliefOptions;
  #state:
    | { readonly kind: 'idle' }
    | { readonly kind: 'waiting'; readonly timer: TimerHandle }
    | { readonly kind: 'working'; readonly done: Promise<void> }
    | { readonly kind: 'closed' } = { kind: 'idle' };
  /** The last index that a compaction covered, and how many compactions covered it. */
  #doneIndex = -1;
  #doneTimes = 0;
  #pauseMs = gatherMs;

  constructor(options: SpaceReliefOptions) {
    this.#options = options;
  }

  /** Schedules a compaction, unless all committed records were compacted. */
  start(): void {
    if (this.#state.kind !== 'idle') return;
    const isDone = this.#options.committedIndex() === this.#doneIndex;
    if (isDone && this.#doneTimes === timesMax) return;
    const timer = this.#options.timers.after(this.#pauseMs, () => {
      this.#state = { kind: 'working', done: this.#work() };
    });
    this.#state = { kind: 'waiting', timer };
  }

  /** Waits for running work. */
  async close(): Promise<void> {
    const state = this.#state;
    this.#state = { kind: 'closed' };
    if (state.kind === 'waiting') state.timer.cancel();
    if (state.kind === 'working') await state.done;
  }

  async #work(): Promise<void> {
    const { clock, isWanted, committedIndex, free, failed } = this.#options;
    const beganMs = clock.monotonicMs();
    const index = committedIndex();
    this.#doneTimes = index === this.#doneIndex ? this.#doneTimes + 1 : 1;
    this.#doneIndex = index;
    const isComplete = await free().catch((error: unknown) => {
      failed(error);
      return true;
    });
    if (!isComplete) this.#doneTimes = 0;
    if (this.#state.kind === 'closed') return;
    this.#state = { kind: 'idle' };
    const leastMs = isComplete ? gatherMs : resumeMs;
    this.#pauseMs = Math.max(leastMs, pauseFactor * (clock.monotonicMs() - beganMs));
    if (isWanted()) this.start();
  }
}
