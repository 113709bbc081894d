/** One client's load and latency statistics of a peer. */
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import { type CallOutcome, LatencyWindow } from '../resilience/index.ts';
import type { Endpoint } from './endpoint.ts';

const slowest = 0.99;

export class PeerView {
  readonly address: string;
  readonly zone: string | null;
  inFlight = 0;
  /** Serial number of the balancer's latest call to this peer; 0 before the first call. */
  lastCall = 0;
  readonly #clock: Clock;
  readonly #latencies = new LatencyWindow(slowest, 0);
  #latencyMs = 0;
  #observedMs: number;

  constructor({ address, zone }: Endpoint, clock: Clock) {
    this.address = address;
    this.zone = zone;
    this.#clock = clock;
    this.#observedMs = clock.monotonicMs();
  }

  /** The typical latency. It decays, so that a peer that was slow is tried again. */
  get latencyMs(): number {
    const ageMs = this.#clock.monotonicMs() - this.#observedMs;
    return this.#latencyMs * 0.5 ** (ageMs / limits.latencyHalfLifeMs);
  }

  /** The 99th percentile, in milliseconds. */
  get slowestMs(): number {
    return this.#latencies.percentileMs;
  }

  /** A failure counts as a slow answer: a peer that fails fast must not look like the best one. */
  observe(tookMs: number, outcome: CallOutcome): void {
    const costMs = outcome === 'failure' ? Math.max(tookMs, limits.failureCostMs) : tookMs;
    this.#latencies.observe(costMs);
    const usualMs = this.latencyMs;
    // Peak EWMA: rises at once, and falls slowly.
    this.#latencyMs = costMs > usualMs ? costMs : usualMs + (costMs - usualMs) / 8;
    this.#observedMs = this.#clock.monotonicMs();
  }
}
