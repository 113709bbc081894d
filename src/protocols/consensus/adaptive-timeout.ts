/**
 * A timeout that follows the delays that were seen, as TCP's does (RFC 6298). It follows their
 * peak and not their mean, because the stalls of a busy host are rare and long. Only liveness rests
 * on it: no read and no promise depends on a time.
 *
 * A process that is frozen until it has been replaced always returns just after the timeout. Such
 * waits must not raise it step by step, so those that have expired count up to a lower bound only.
 */
import { assert } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';

/** Invariant: `ms` is between the two bounds, and changes only in `observe`. */
export class AdaptiveTimeout {
  ms: number;
  readonly #minMs: number;
  readonly #maxMs: number;
  readonly #expiredMaxMs: number;
  /** The timeout does not fall before this time. */
  #retainedUntilMs = Number.NEGATIVE_INFINITY;

  /** Without `maxMs` the timeout is a constant. */
  constructor(minMs: number, maxMs = minMs, expiredMaxMs = maxMs) {
    assert(minMs <= maxMs, 'a timeout has a range');
    this.ms = minMs;
    this.#minMs = minMs;
    this.#maxMs = maxMs;
    this.#expiredMaxMs = Math.min(expiredMaxMs, maxMs);
  }

  /** Records a wait that has ended well. One above the timeout shows that it expired needlessly. */
  observe(delayMs: number, nowMs: number): void {
    const hasExpired = delayMs >= this.ms;
    const maxMs = hasExpired ? this.#expiredMaxMs : this.#maxMs;
    // No timeout would have outlasted it, so it was an outage.
    if (delayMs > maxMs) return;
    const wantedMs = Math.min(delayMs * limits.timeoutMargin, delayMs + this.#expiredMaxMs);
    if (wantedMs > Math.max(this.#minMs, this.ms / 2)) {
      const retainMs = hasExpired ? limits.timeoutBackoffRetainMs : limits.timeoutRetainMs;
      this.#retainedUntilMs = Math.max(this.#retainedUntilMs, nowMs + retainMs);
      const boundMs = Math.min(maxMs, this.ms * limits.timeoutGrowthMax);
      this.ms = Math.max(this.ms, Math.min(wantedMs, boundMs));
    } else if (this.ms > this.#minMs && nowMs >= this.#retainedUntilMs) {
      this.ms = Math.max(this.#minMs, this.ms / 2);
      this.#retainedUntilMs = nowMs + limits.timeoutRetainMs;
    }
    assert(this.ms >= this.#minMs && this.ms <= this.#maxMs, 'a timeout stays in its range');
  }
}
