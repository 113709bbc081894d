/** How far a copy (in bytes) or a catch-up (in entries) has come, and when it will end. */
import { limits } from '../../../runtime/config/index.js';
import type { Clock } from '../../../runtime/io/index.js';

export class CopyProgress {
  readonly unit: 'bytes' | 'entries';
  done = 0;
  total = 0;
  readonly #clock: Clock;
  #first: { readonly left: number; readonly atMs: number } | null = null;
  #least: { readonly left: number; readonly atMs: number };

  constructor(unit: CopyProgress['unit'], clock: Clock) {
    this.unit = unit;
    this.#clock = clock;
    this.#least = { left: Number.POSITIVE_INFINITY, atMs: clock.monotonicMs() };
  }

  /** A `done` of 0 is unknown: a resumed copy does not begin there. */
  note(done: number, total: number): void {
    this.total = total;
    if (done === 0) return;
    this.done = done;
    const sample = { left: total - done, atMs: this.#clock.monotonicMs() };
    this.#first ??= sample;
    if (sample.left < this.#least.left) this.#least = sample;
  }

  /** At the mean rate so far; null while the rest does not shrink. */
  get secondsLeft(): number | null {
    const [first, left] = [this.#first, this.total - this.done];
    if (first === null || left >= first.left || this.isStalled) return null;
    return Math.ceil((left * (this.#clock.monotonicMs() - first.atMs)) / (first.left - left) / 1e3);
  }

  /** Time since less was left than ever before. */
  get stalledSeconds(): number {
    return Math.floor((this.#clock.monotonicMs() - this.#least.atMs) / 1e3);
  }

  get isStalled(): boolean {
    return this.stalledSeconds * 1e3 >= limits.copyStalledMs;
  }
}
