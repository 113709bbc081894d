/** Estimates the end of a copy or a catch-up from the work that is left, in any unit. */
import type { Clock } from '../../../runtime/io/index.js';

export class CopyProgress {
  readonly #clock: Clock;
  #first: { readonly left: number; readonly atMs: number } | null = null;
  #least: { readonly left: number; readonly atMs: number };
  #left = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#least = { left: Number.POSITIVE_INFINITY, atMs: clock.monotonicMs() };
  }

  note(left: number): void {
    const sample = { left, atMs: this.#clock.monotonicMs() };
    this.#first ??= sample;
    this.#left = left;
    if (left < this.#least.left) this.#least = sample;
  }

  /** At the mean rate so far; null while the work has not shrunk. */
  get secondsLeft(): number | null {
    const first = this.#first;
    if (first === null || this.#left >= first.left) return null;
    const elapsedMs = this.#clock.monotonicMs() - first.atMs;
    return Math.ceil((this.#left * elapsedMs) / (first.left - this.#left) / 1_000);
  }

  /** Time since less work was left than ever before. */
  get stalledSeconds(): number {
    return Math.floor((this.#clock.monotonicMs() - this.#least.atMs) / 1_000);
  }
}
