/**
 * Takes the cuts of one writer, so that load leaves no gap between them.
 *
 * A cut has its versions, and so its time, after one round trip. It ends much later if a long
 * transaction is committing: it waits for the logs, and reads the prepared writes. So cuts overlap
 * once the next is *overdue*.
 *
 * A stalled process takes no cut, but it calls no write either. An embedded store takes the overdue
 * cut before its next write. That cut has only writes from before the stall, so it is a restore
 * point for the whole stall (`stallStartMs` in timeline.ts).
 */
import { harmless } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import { type ArchivedStore, type CutVersions, HeldCut } from './store-cuts.ts';

export interface RunningCutsDeps {
  readonly store: ArchivedStore;
  readonly clock: Clock;
  /** Gets the cuts in the order of their times. */
  readonly taken: (cut: CutVersions) => void;
}

/** Invariant: cuts end in the order in which they began. Times are monotonic. */
export class RunningCuts {
  readonly #deps: RunningCutsDeps;
  /** When each running cut began, oldest first. */
  readonly #running: number[] = [];
  #ended: Promise<unknown> = Promise.resolve();
  #beganMs: number;
  #takenMs = -Infinity;
  #lastDurationMs = 0;
  /** The call of the last write. Null at a node, since other nodes take writes, too. */
  #calledMs: number | null = null;

  constructor(deps: RunningCutsDeps) {
    this.#deps = deps;
    this.#beganMs = deps.clock.monotonicMs();
  }

  /** The duration of the last cut, or of a running cut if that is longer. */
  get durationMs(): number {
    const nowMs = this.#deps.clock.monotonicMs();
    return Math.max(this.#lastDurationMs, nowMs - (this.#running[0] ?? nowMs));
  }

  get mayBegin(): boolean {
    return this.#running.length === 0 || this.#isOverdue(this.#deps.clock.monotonicMs());
  }

  /** Call it before every write, or never. It first calls `cut` if a cut is overdue. */
  beforeWrite(cut: () => void): void {
    const nowMs = this.#deps.clock.monotonicMs();
    if (this.#isOverdue(nowMs)) cut();
    this.#calledMs = nowMs;
  }

  /** Begins a cut within the call. Null if the retry of an earlier cut has got a later time. */
  begin(): Promise<HeldCut | null> {
    const { store, clock } = this.#deps;
    const beganMs = clock.monotonicMs();
    this.#beganMs = beganMs;
    this.#running.push(beganMs);
    const taking = HeldCut.take(store, clock, this.#calledMs);
    const result = Promise.allSettled([this.#ended, taking]).then(async () => {
      this.#running.shift();
      this.#lastDurationMs = clock.monotonicMs() - beganMs;
      return this.#accept(await taking);
    });
    this.#ended = result.catch(harmless('the caller gets the error'));
    return result;
  }

  /** Takes a cut after the cuts that are running. */
  async next(): Promise<HeldCut> {
    for (;;) {
      if (this.#running.length > 0) await this.#ended;
      const held = await this.begin();
      if (held !== null) return held;
    }
  }

  #isOverdue(nowMs: number): boolean {
    const hasRoom = this.#running.length < limits.archiveRunningCutsMax;
    return hasRoom && nowMs - this.#beganMs >= limits.archiveOverdueCutMs;
  }

  #accept(held: HeldCut): HeldCut | null {
    if (held.cut.takenMs < this.#takenMs) {
      held.release();
      return null;
    }
    this.#takenMs = held.cut.takenMs;
    this.#deps.taken(held.cut);
    return held;
  }
}
