/** The breakers of all peers. Healthy peers take no memory. */
import { evictOldest } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { Clock } from '../../runtime/io/index.js';
import {
  type Admission,
  admit,
  type BreakerState,
  type CallOutcome,
  closedBreaker,
  settle,
} from './breaker.js';
import type { CallMetrics } from './call-metrics.js';

export class Breakers {
  readonly #clock: Clock;
  readonly #metrics: CallMetrics;
  /** Omits breakers that are closed and have no failures. */
  readonly #states = new Map<string, BreakerState>();

  constructor(clock: Clock, metrics: CallMetrics) {
    this.#clock = clock;
    this.#metrics = metrics;
  }

  isOpen(peer: string): boolean {
    return this.#states.get(peer)?.kind === 'open';
  }

  /** Unless the result is `refused`, the caller must call `settle` exactly once. */
  admit(peer: string, isLastResort: boolean): Admission {
    if (this.#states.size === 0) return 'call';
    const before = this.#states.get(peer);
    if (before === undefined) return 'call';
    const { admission, state } = admit(before, this.#clock.monotonicMs(), isLastResort);
    this.#set(peer, before, state);
    return admission;
  }

  settle(peer: string, admission: Admission, outcome: CallOutcome): void {
    if (this.#states.size === 0 && outcome !== 'failure') return;
    const before = this.#states.get(peer) ?? closedBreaker;
    this.#set(peer, before, settle(before, admission, outcome, this.#clock.monotonicMs()));
  }

  #set(peer: string, before: BreakerState, state: BreakerState): void {
    if (state === before) return;
    const isClean = state.kind === 'closed' && state.failuresMs.length === 0;
    if (isClean) this.#states.delete(peer);
    else this.#states.set(peer, state);
    evictOldest(this.#states, limits.breakersMax);
    if (state.kind === before.kind) return;
    if (state.kind === 'open') this.#metrics.breakersOpened.inc();
    this.#metrics.openBreakers.set(this.#count('open'));
    this.#metrics.halfOpenBreakers.set(this.#count('half-open'));
  }

  #count(kind: BreakerState['kind']): number {
    return [...this.#states.values()].filter((state) => state.kind === kind).length;
  }
}
