/**
 * Frees space while the disk is full and the log accepts deletes only.
 *
 * A delete alone frees nothing: LevelDB keeps the value until it compacts its table, and the log
 * keeps the record until a snapshot follows. Both normally need many more writes, which a full disk
 * refuses. So deletes trigger them here.
 */
import type { TimerHandle, Timing } from '../../../runtime/io/index.js';
import type { KeyValueStore } from '../../../storage/state/index.js';
import type { CompactionStep } from '../../../storage/tables/index.js';
import type { Checkpoint } from './checkpoint.js';

export interface SpaceReliefOptions extends Timing {
  /** Whether the disk is still full. */
  readonly isWanted: () => boolean;
  /** The newest record that is committed. */
  readonly committedIndex: () => number;
  /** See `freeSpace`. */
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

/** Bounds that enclose every key of the state. */
const firstKey = new Uint8Array(0);
const lastKey = Uint8Array.of(0xff, 0xff);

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

/** One state, and the snapshots that shorten its log. */
interface FreedState {
  /** Resolves when all that is committed is applied. */
  readonly applied: () => Promise<void>;
  readonly state: Pick<KeyValueStore, 'compact'>;
  /** See nextCompactionStep. */
  readonly stepAfter: (key: Uint8Array) => Promise<CompactionStep>;
  /** Writes to the state, which shows whether LevelDB still accepts writes. */
  readonly syncState: () => Promise<unknown>;
  readonly checkpoint: Pick<Checkpoint, 'alone' | 'dropLinks' | 'take' | 'isBehind'>;
}

/**
 * Compacts the committed deletions out of the state, then truncates the log. False if a part of the
 * compaction is left for later.
 */
export async function freeSpace(freed: FreedState): Promise<boolean> {
  const { applied, syncState, checkpoint } = freed;
  await applied();
  let isComplete = false;
  await checkpoint.alone(async () => {
    await checkpoint.dropLinks();
    isComplete = await compactInSteps(freed);
  });
  // A compaction that runs out of space reports no error, and its tables fill the disk. Only a
  // write to the state reveals the failure, and none may come while the log waits for that space.
  await syncState();
  if (isComplete || checkpoint.isBehind) await checkpoint.take();
  return isComplete;
}

async function compactInSteps({ state, stepAfter }: FreedState): Promise<boolean> {
  // No table contains the empty key, so the first step only flushes the memtable and deletes tables
  // that readers have released.
  let key: Uint8Array = firstKey;
  for (let steps = 0; ; steps++) {
    await state.compact(key, key);
    const step = await stepAfter(key);
    if (step.kind === 'whole') await state.compact(firstKey, lastKey);
    if (step.kind !== 'key') return step.kind !== 'later';
    // Ongoing deletes keep adding tables. Stop, because the log and other states are waiting.
    if (steps > 2 * step.tables) return false;
    key = step.key;
  }
}
