/**
 * Decides whether a node's event loop is too busy to lead whole bundles of shards.
 *
 * A busy node stays busy until all voters of a shard together work much less than one loop can.
 * One node that leads for all of them does less than that sum, so the same load cannot make it busy
 * again, and the leaders do not flap.
 */
import { limits } from '../../runtime/config/index.ts';

/** Invariant: `isBusy` changes only after every sample of a whole period has called for it. */
export class LoopLoad {
  /** The loop's share of working time between the last two samples. */
  percent = 0;
  isBusy = false;
  readonly #workedMs: () => number;
  #last: { readonly atMs: number; readonly workedMs: number } | null = null;
  /** The time of the last sample that agreed with `isBusy`. */
  #confirmedMs = 0;

  /** `workedMs` gives the total working time of the event loop. */
  constructor(workedMs: () => number) {
    this.#workedMs = workedMs;
  }

  /** `othersPercent`: the highest sum over the other voters of one of this node's shards. */
  sample(nowMs: number, othersPercent: number): void {
    const [last, workedMs] = [this.#last, this.#workedMs()];
    this.#last = { atMs: nowMs, workedMs };
    if (last === null) this.#confirmedMs = nowMs;
    if (last === null || nowMs <= last.atMs) return;
    const share = (workedMs - last.workedMs) / (nowMs - last.atMs);
    this.percent = Math.round(100 * Math.min(share, 1));
    const seemsBusy = this.isBusy
      ? this.percent + othersPercent >= limits.gatherBelowPercent
      : this.percent >= limits.spreadFromPercent;
    const periodMs = this.isBusy ? limits.gatherAfterMs : limits.spreadAfterMs;
    if (seemsBusy !== this.isBusy && nowMs - this.#confirmedMs < periodMs) return;
    this.isBusy = seemsBusy;
    this.#confirmedMs = nowMs;
  }
}
