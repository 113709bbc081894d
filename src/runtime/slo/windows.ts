/**
 * Sliding windows in bounded memory: tallies in slots of 5 seconds, a minute and an hour. Times are
 * those of a monotonic clock, so a step of the wall clock moves nothing.
 */
import { must } from '../base/index.ts';
import { Tally } from './tally.ts';

export const tiers = [
  { stepMs: 5_000, slots: 180 },
  { stepMs: 60_000, slots: 360 },
  { stepMs: 3_600_000, slots: 720 },
] as const;

/** Measurements from `fromMs` to `toMs`. */
export type TallySpan = Readonly<WindowBucket>;

/** A slot stores which part of its step was measured, so that the edge of a window is exact. */
interface WindowBucket {
  fromMs: number;
  toMs: number;
  readonly tally: Tally;
}

class Tier {
  readonly stepMs: number;
  readonly lengthMs: number;
  readonly #slots = new Map<number, WindowBucket>();
  #newest = Number.NEGATIVE_INFINITY;

  constructor({ stepMs, slots }: (typeof tiers)[number]) {
    this.stepMs = stepMs;
    this.lengthMs = stepMs * slots;
  }

  /** Spreads a tally evenly over the slots of its span. */
  add({ fromMs, toMs, tally }: TallySpan): void {
    const { stepMs } = this;
    const first = Math.floor(fromMs / stepMs);
    const last = Math.max(first, Math.ceil(toMs / stepMs) - 1);
    const oldest = Math.max(last, this.#newest) - this.lengthMs / stepMs;
    if (last > this.#newest) {
      this.#newest = last;
      for (const number of this.#slots.keys()) if (number < oldest) this.#slots.delete(number);
    }
    for (let number = Math.max(first, oldest); number <= last; number++) {
      const from = Math.max(fromMs, number * stepMs);
      const to = Math.min(toMs, (number + 1) * stepMs);
      const slot = this.#slots.get(number) ?? { fromMs: from, toMs: to, tally: new Tally() };
      slot.fromMs = Math.min(slot.fromMs, from);
      slot.toMs = Math.max(slot.toMs, to);
      slot.tally.include(tally, first === last ? 1 : (to - from) / (toMs - fromMs));
      this.#slots.set(number, slot);
    }
  }

  /** Slots that end after a time, oldest first. */
  after(fromMs: number): TallySpan[] {
    const slots = [...this.#slots.values()].filter(({ toMs }) => toMs > fromMs);
    return slots.sort((a, b) => a.fromMs - b.fromMs);
  }
}

export class Windows {
  readonly #tiers = tiers.map((tier) => new Tier(tier));

  /** `only`: the number of one tier; default all. */
  add(span: TallySpan, only?: number): void {
    for (const [at, tier] of this.#tiers.entries()) if ((only ?? at) === at) tier.add(span);
  }

  include(other: Windows): void {
    for (const at of tiers.keys()) for (const span of other.spans(at)) this.add(span, at);
  }

  /** The last `lengthMs`, up to `endMs`. A slot at an edge counts in proportion. */
  sum(lengthMs: number, nowMs: number, endMs = Number.POSITIVE_INFINITY): Tally {
    const edgeMs = nowMs - lengthMs;
    const sum = new Tally();
    for (const { fromMs, toMs, tally } of this.spans(tierFor(lengthMs), edgeMs)) {
      if (fromMs >= endMs) break;
      const insideMs = Math.min(toMs, endMs) - Math.max(fromMs, edgeMs);
      sum.include(tally, fromMs === toMs ? 1 : insideMs / (toMs - fromMs));
    }
    return sum;
  }

  spans(tier: number, afterMs = Number.NEGATIVE_INFINITY): TallySpan[] {
    return must(this.#tiers[tier], 'there is such a tier').after(afterMs);
  }
}

/** The number of the finest tier that reaches back so far. */
export function tierFor(lengthMs: number): number {
  const at = tiers.findIndex(({ stepMs, slots }) => stepMs * slots >= lengthMs);
  return at < 0 ? tiers.length - 1 : at;
}
