/**
 * Bounds the proposed and unapplied writes by the time that the state needs for them. The ring
 * bounds only their bytes, which may be seconds of work. Scans search those writes, and a close,
 * an expiry or a new leader waits for them.
 *
 * The bound is `applyLagMs` times the rate at which the state applies while it has work. A limit on
 * the age of the oldest write would not do: all writes age while writers wait, so writers would
 * wait until none is left.
 */
import { assert, KiB } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Clock } from '../../../runtime/io/index.ts';

/** Bytes are counted in steps of at least this, so that a small write allocates nothing. */
const stepBytesMin = 64 * KiB;
/** The rate is a moving average over about this time, so that a compaction stops no writer. */
const averagedMs = 2_000;

/** Invariant: while `isFull`, proposed writes are unapplied, so a call of `applied` will follow. */
export class ApplyLag {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Oldest first; `index` is that of a step's last command. */
  readonly #steps: { readonly index: number; readonly bytes: number }[] = [];
  #stepsBytes = 0;
  /** Proposed after the last step. */
  #looseBytes = 0;
  /** Until the state has been measured, a burst may fill the window of a default ring. */
  #bytesPerMs = limits.ringBytes / 4 / limits.applyLagMs;
  /** When the state last reported progress, if it had committed writes left. */
  #busySinceMs: number | null = null;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Whether further writes must wait. */
  get isFull(): boolean {
    const bytes = this.#stepsBytes;
    return bytes > limits.applyLagBytesMin && bytes > this.#bytesPerMs * limits.applyLagMs;
  }

  proposed(index: number, bytes: number): void {
    this.#looseBytes += bytes;
    if (this.#looseBytes < stepBytesMin) return;
    this.#steps.push({ index, bytes: this.#looseBytes });
    this.#stepsBytes += this.#looseBytes;
    this.#looseBytes = 0;
  }

  applied(index: number, committedIndex: number): void {
    const steps = this.#steps;
    let bytes = 0;
    while (steps[0] !== undefined && steps[0].index <= index) bytes += steps.shift()?.bytes ?? 0;
    this.#stepsBytes -= bytes;
    assert(steps.length > 0 || this.#stepsBytes === 0, 'only unapplied writes count as lag');
    const nowMs = this.#clock.monotonicMs();
    if (this.#busySinceMs !== null) {
      const spentMs = nowMs - this.#busySinceMs;
      this.#bytesPerMs = (this.#bytesPerMs * averagedMs + bytes) / (averagedMs + spentMs);
    }
    this.#busySinceMs = this.#isBusy(committedIndex) ? nowMs : null;
  }

  /** Called when proposals are dropped. The next leader applies all writes before it proposes. */
  clear(): void {
    this.#steps.length = 0;
    this.#stepsBytes = 0;
    this.#busySinceMs = null;
  }

  /** With less committed work the state may linger, which says nothing about its rate. */
  #isBusy(committedIndex: number): boolean {
    let bytes = 0;
    for (const step of this.#steps) {
      if (step.index > committedIndex || bytes >= limits.applyEagerBytes) break;
      bytes += step.bytes;
    }
    return bytes >= limits.applyEagerBytes;
  }
}
