/**
 * Estimates when a job ends, from its recent rate. It gives no estimate rather than a wrong one:
 * both halves of its window must show about the same rate, and the job must have been observed for
 * a hundredth of the result.
 */
import { must } from './assert.ts';

interface WorkLeft {
  readonly atMs: number;
  readonly left: number;
}

const windowMs = 30_000;
const sampleMs = 100;
const observedMsMin = 1_000;
const rateRatioMax = 2;
const extrapolationMax = 100;

export class TimeLeft {
  /** Oldest first. Only the first may be older than the window. */
  readonly #samples: WorkLeft[] = [];
  #beganMs = Infinity;
  #left = 0;

  /** `left` is the remaining work, in any unit. */
  note(left: number, atMs: number): void {
    const samples = this.#samples;
    this.#left = left;
    this.#beganMs = Math.min(this.#beganMs, atMs);
    if (atMs - (samples.at(-1)?.atMs ?? -Infinity) >= sampleMs) samples.push({ atMs, left });
    while (atMs - (samples[1]?.atMs ?? atMs) >= windowMs) samples.shift();
  }

  seconds(nowMs: number): number | null {
    const [first] = this.#samples;
    if (first === undefined || nowMs - first.atMs < observedMsMin || this.#left < 0) return null;
    if (this.#left === 0) return 0;
    const now = { atMs: nowMs, left: this.#left };
    const earlier = this.#samples.findLast(({ atMs }) => atMs <= (first.atMs + nowMs) / 2);
    const middle = must(earlier, 'the first sample is in the first half');
    const rates = [ratePerMs(first, middle), ratePerMs(middle, now)];
    const slower = Math.min(...rates);
    if (slower <= 0 || Math.max(...rates) > rateRatioMax * slower) return null;
    const leftMs = now.left / ratePerMs(first, now);
    return leftMs > extrapolationMax * (nowMs - this.#beganMs) ? null : Math.ceil(leftMs / 1_000);
  }
}

function ratePerMs(from: WorkLeft, to: WorkLeft): number {
  return (from.left - to.left) / Math.max(1, to.atMs - from.atMs);
}
