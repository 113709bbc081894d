/**
 * Runs a plain store or a node while its disk is full: frees space, sheds the log when the log's
 * plan (wal/space-plan.ts) asks for it, and records when the disk fills and when it has room again.
 *
 * Invariants: the timer runs from the first refusal until a check finds room, and never after
 * `close`; the events `disk full` and `disk has room` alternate.
 */
import { assert, harmless } from '../../../runtime/base/index.js';
import type { EventRecorder } from '../../../runtime/events/index.js';
import type { TimerHandle } from '../../../runtime/io/index.js';
import { type Log, type SpaceLevel, spaceLevels } from '../../../storage/wal/index.js';
import { SpaceRelief, type SpaceReliefOptions } from './space-relief.js';

export interface DiskWatchDeps extends Omit<SpaceReliefOptions, 'isWanted'> {
  readonly log: Pick<Log, 'spaceLevel' | 'spaceLeft' | 'mustShed' | 'makeRoom'>;
  readonly events: EventRecorder;
  /** Interval at which a full disk is checked. */
  readonly checkMs: number;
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
    this.#relief = new SpaceRelief({ ...deps, isWanted: () => this.level > spaceLevels.ok });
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
