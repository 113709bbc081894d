/**
 * Decides how long a client's write waits for others to share its round.
 *
 * A round costs each replica a packet, a sync and several wake-ups, however few writes it has. With
 * a round for every arrival, a steady stream of writes fills all cores at a fraction of their
 * capacity, and its tail is the wait for a core. So rounds keep a distance: a multiple of the time
 * that a round takes, which is short while cores and disks are free.
 *
 * That only pays if writes keep arriving. Callers that wait for their answers would just be slowed.
 * The end of a wait tells them apart: in a stream, the first write after the distance ends it;
 * otherwise a timer must.
 *
 *   off   no write waits. After many rounds that overlapped, spacing is tried, without credit
 *   on    a wait that a write ends earns credit, one that the timer ends costs more; a debt ends it
 *
 * A lone writer's rounds never overlap, and a write after a pause has its distance already.
 */
import { limits } from '../../../runtime/config/index.js';

type SpacingState =
  { readonly kind: 'off'; overlaps: number } | { readonly kind: 'on'; credit: number };

/** A futile trial thus delays too few rounds to show in the 99th percentile. */
const overlapsPerTrial = 256;
const creditMax = 64;
/** Spacing lasts while timers end less than a third of the waits. */
const timerCost = 2;
const distanceInRounds = 3;
const sampleWeight = 1 / 16;

export class RoundSpacing {
  #state: SpacingState = { kind: 'off', overlaps: 0 };
  #lastRoundMs = Number.NEGATIVE_INFINITY;
  #distanceMs = 0;

  /** The time until a write may start a round. */
  waitMs(nowMs: number): number {
    if (this.#state.kind === 'off') return 0;
    return Math.max(0, this.#lastRoundMs + this.#distanceMs - nowMs);
  }

  /** `isOverlapping`: an earlier round is not committed yet. */
  began(nowMs: number, isOverlapping: boolean): void {
    this.#lastRoundMs = nowMs;
    if (this.#state.kind === 'on' || !isOverlapping) return;
    this.#state.overlaps++;
    if (this.#state.overlaps === overlapsPerTrial) this.#state = { kind: 'on', credit: 0 };
  }

  measured(roundMs: number): void {
    const distanceMs = Math.min(distanceInRounds * roundMs, limits.roundDistanceMsMax);
    this.#distanceMs += sampleWeight * (distanceMs - this.#distanceMs);
  }

  /** `gapMs`: since the write before. A late one may be a caller that has just had its answer. */
  endedByWrite(gapMs: number): void {
    if (gapMs > limits.roundDistanceMsMax / 2) this.endedByTimer();
    else if (this.#state.kind === 'on')
      this.#state.credit = Math.min(this.#state.credit + 1, creditMax);
  }

  endedByTimer(): void {
    if (this.#state.kind === 'off') return;
    this.#state.credit -= timerCost;
    if (this.#state.credit < 0) this.#state = { kind: 'off', overlaps: 0 };
  }
}
