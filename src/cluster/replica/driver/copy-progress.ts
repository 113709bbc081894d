/** How far a copy (in bytes) or a catch-up (in entries) has come, and when it will end. */
import { TimeLeft } from '../../../runtime/base/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';
import type { CopyReport } from '../../../store/contract/index.ts';

export class CopyProgress {
  readonly unit: CopyReport['unit'];
  readonly #clock: Clock;
  #position = { done: 0, total: 0 };
  readonly #timeLeft = new TimeLeft();
  #least: { readonly left: number; readonly atMs: number };

  constructor(unit: CopyReport['unit'], clock: Clock) {
    this.unit = unit;
    this.#clock = clock;
    this.#least = { left: Number.POSITIVE_INFINITY, atMs: clock.monotonicMs() };
  }

  /** A `done` of 0 is unknown: a resumed copy does not begin there. */
  note(done: number, total: number): void {
    this.#position = { done: done || this.#position.done, total };
    if (done === 0) return;
    const sample = { left: total - done, atMs: this.#clock.monotonicMs() };
    this.#timeLeft.note(sample.left, sample.atMs);
    if (sample.left < this.#least.left) this.#least = sample;
  }

  get report(): Omit<CopyReport, 'shard' | 'node' | 'attempt'> {
    const nowMs = this.#clock.monotonicMs();
    const { done, total } = this.#position;
    const secondsLeft = this.#timeLeft.seconds(nowMs);
    const stalledSeconds = Math.floor((nowMs - this.#least.atMs) / 1_000);
    return { unit: this.unit, done, total, secondsLeft, stalledSeconds };
  }
}
