/**
 * The time by which a dispatcher judges the claims of others. After a step of the wall clock, a
 * suspend or an outage, all claims look expired. So this time stands still after a gap, until
 * living workers have had time to renew theirs.
 */
export class ClaimClock {
  readonly #claimMs: number;
  #trustedMs = 0;
  /** The next reading is expected by this time. */
  #expectedMs = Infinity;
  /** When the gap was noticed; null while the time runs. */
  #gapMs: number | null = null;

  constructor(claimMs: number) {
    this.#claimMs = claimMs;
  }

  /** Claims up to the returned time have expired. It advances even if every reading is late. */
  read(nowMs: number): number {
    if (this.#gapMs !== null && Math.abs(nowMs - this.#gapMs) >= this.#claimMs / 2) {
      this.#trustedMs = this.#gapMs;
      this.#gapMs = null;
    }
    if (nowMs > this.#expectedMs + this.#claimMs / 3) this.#gapMs ??= nowMs;
    if (this.#gapMs === null) this.#trustedMs = nowMs;
    this.#expectedMs = nowMs;
    return Math.min(this.#trustedMs, nowMs);
  }

  sleeps(ms: number): void {
    this.#expectedMs += ms;
  }
}
