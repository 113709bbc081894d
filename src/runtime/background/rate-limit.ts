/** A bound on the bytes a second of the passes that share it. It allows no bursts. */
export class RateLimit {
  readonly #bytesPerSecond: () => number;
  #freeAtMs = Number.NEGATIVE_INFINITY;

  constructor(bytesPerSecond: () => number) {
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** The time until the next step may begin. Timers are too coarse for less than a millisecond. */
  waitMs(nowMs: number): number {
    return Math.max(0, Math.floor(this.#freeAtMs - nowMs));
  }

  /** `bytes` is negative to refund bytes that were reserved and not read. */
  spend(bytes: number, nowMs: number): void {
    this.#freeAtMs = Math.max(this.#freeAtMs, nowMs) + (bytes * 1000) / this.#bytesPerSecond();
  }
}
