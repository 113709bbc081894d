/**
 * Runs a plain store or a node while its disk is full: frees space, sheds the log when the log's
 * plan (wal/space-plan.ts) asks for it, and records when the disk fills and when it has room again.
 *
 * Invariants: the timer runs from the first refusal until a check finds room, and never after
 * `close`; the events `disk full` and `disk has room` alternate.
 */
import { assert, harmless } from '../../../runtime/base/index.ts';
import type { EventRecorder } from '../../../runtime/events/index.ts';
import type { TimerHandle, Timing } from '../../../runtime/io/index.ts';
import { type Log, type SpaceLevel, spaceLevels } from '../../../storage/wal/index.ts';

export interface DiskWatchDeps extends Timing {
  readonly log: Pick<Log, 'spaceLevel' | 'spaceLeft' | 'mustShed' | 'makeRoom'>;
  readonly events: EventRecorder;
  /** Interval at which a full disk is checked. */
  readonly checkMs: number;
  /** The newest record that is committed. */
  readonly committedIndex: () => number;
  /** See ShardSpace.free. */
  readonly free: () => Promise<boolean>;
  readonly failed: (error: unknown) => void;
  /** Truncates the log without a snapshot; see Checkpoint.shed. Called repeatedly. */
  readonly shed: () => void;
  /** Called after the level has changed, never within a call to the log. */
  readonly changed?: () => void;
  /** Called at each check that finds the log still blocked. */
  readonly blocked?: () => void;
}

type WatchState =
  | { readonly kind: 'idle' }
  /** `level` is that of the last check. */
  | { readonly kind: 'full'; readonly checks: TimerHandle; level: SpaceLevel }
  | { readonly kind: 'closed'; readonly done: Promise<void> };

export class DiskWatch {
  readonly #deps: DiskWatchDeps;
  readonly #relief: SpaceRelief;
  #state: WatchState = { kind: 'idle' };

  constructor(deps: DiskWatchDeps) {
    this.#deps = deps;
    this.#relief = new SpaceRelief(deps);
  }

  get level(): SpaceLevel {
    return this.#deps.log.spaceLevel;
  }

  /** Bytes that may be written before the level rises from `ok`. */
  get spaceLeft(): number {
    return this.#deps.log.spaceLeft;
  }

  /** Frees space for a log that has reported a full disk. It may be called repeatedly. */
  logFull(): void {
    this.#filled();
    this.#relief.start();
    if (this.#deps.log.mustShed) this.#deps.shed();
  }

  /** Releases the log's ballast for a state that has run out of space. */
  stateFull(): void {
    this.#deps.log.makeRoom().catch(harmless('the log reports its failure to its listener'));
    this.#filled();
  }

  /** Stops at once; resolves when a running compaction has ended. Never rejects. */
  close(): Promise<void> {
    if (this.#state.kind === 'full') this.#state.checks.cancel();
    if (this.#state.kind !== 'closed') this.#state = { kind: 'closed', done: this.#relief.close() };
    return this.#state.done;
  }

  #filled(): void {
    if (this.#state.kind !== 'idle') return;
    const { timers, events, checkMs, changed } = this.#deps;
    const checks = timers.every(checkMs, () => this.#check());
    this.#state = { kind: 'full', checks, level: spaceLevels.deletesOnly };
    events.record('error', 'disk full', 'The disk is full; delete entries or free space.');
    if (changed !== undefined) timers.defer(changed);
  }

  #check(): void {
    const { events, changed, blocked } = this.#deps;
    const state = this.#state;
    assert(state.kind === 'full', 'only a full disk is checked');
    const before = state.level;
    state.level = this.level;
    if (state.level === spaceLevels.ok) {
      state.checks.cancel();
      this.#state = { kind: 'idle' };
      events.record('info', 'disk has room', 'The disk has room again.');
    } else this.#relief.start();
    if (state.level !== before) changed?.();
    else if (state.level === spaceLevels.blocked) blocked?.();
  }
}

/** Deletes within this many milliseconds share one compaction. */
const gatherMs = 100;
/** The pause before the next compaction, as a multiple of the last one's duration. */
const pauseFactor = 4;
/** Compactions of the same index. The second deletes tables that readers held during the first. */
const timesMax = 2;
/** Minimum pause before an incomplete compaction resumes. */
const resumeMs = 1_000;

/**
 * Frees space while the disk is full and the log accepts deletes only.
 *
 * A delete alone frees nothing: LevelDB keeps the value until it compacts its table, and the log
 * keeps the record until a snapshot follows. Both normally need many more writes, which a full disk
 * refuses. So deletes trigger them here.
 *
 * Invariant: one compaction runs at a time, and none begins after `close`.
 */
class SpaceRelief {
  readonly #deps: DiskWatchDeps;
  #state:
    | { readonly kind: 'idle' }
    | { readonly kind: 'waiting'; readonly timer: TimerHandle }
    | { readonly kind: 'working'; readonly done: Promise<void> }
    | { readonly kind: 'closed' } = { kind: 'idle' };
  /** The last index that a compaction covered, and how many compactions covered it. */
  #doneIndex = -1;
  #doneTimes = 0;
  #pauseMs = gatherMs;

  constructor(deps: DiskWatchDeps) {
    this.#deps = deps;
  }

  /** Schedules a compaction, unless all committed records were compacted. */
  start(): void {
    if (this.#state.kind !== 'idle') return;
    const isDone = this.#deps.committedIndex() === this.#doneIndex;
    if (isDone && this.#doneTimes === timesMax) return;
    const timer = this.#deps.timers.after(this.#pauseMs, () => {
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
    const { clock, log, committedIndex, free, failed } = this.#deps;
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
    if (log.spaceLevel > spaceLevels.ok) this.start();
  }
}
