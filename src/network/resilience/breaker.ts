/**
 * Circuit breakers, one for each peer. `admit` and `settle` are the pure steps of a breaker:
 *
 *   closed      calls go through. Five failures within a minute open it; each success cancels
 *               one failure, so that rare failures do not cut off a healthy peer.
 *   open        calls are refused for 30 seconds.
 *   half-open   one probe at a time. Two successes close the breaker, a failure opens it again.
 *
 * A call that has no other peer left may probe after 250 ms. So a cluster that restarts is found
 * again at once, and an unreachable one gets four calls a second.
 */

import { evictOldest } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import type { Clock } from '../../runtime/io/index.ts';
import type { CallMetrics } from './call-metrics.ts';

export type BreakerState =
  /** Times of failures, oldest first. */
  | { readonly kind: 'closed'; readonly failuresMs: readonly number[] }
  | { readonly kind: 'open'; readonly openedMs: number }
  | { readonly kind: 'half-open'; readonly successes: number; readonly isProbing: boolean };

export type Admission = 'refused' | 'call' | 'probe';

/** `neutral`: the call ended without evidence of the peer's health. */
export type CallOutcome = 'success' | 'failure' | 'neutral';

export const closedBreaker: BreakerState = { kind: 'closed', failuresMs: [] };

export interface Admitted {
  readonly admission: Admission;
  readonly state: BreakerState;
}

/** `isLastResort`: the caller has no other peer left. */
export function admit(state: BreakerState, nowMs: number, isLastResort: boolean): Admitted {
  switch (state.kind) {
    case 'closed':
      return { admission: 'call', state };
    case 'open': {
      const openMs = isLastResort ? limits.breakerLastResortMs : limits.breakerOpenMs;
      if (nowMs < state.openedMs + openMs) return { admission: 'refused', state };
      return { admission: 'probe', state: { kind: 'half-open', successes: 0, isProbing: true } };
    }
    case 'half-open':
      if (state.isProbing) return { admission: 'refused', state };
      return { admission: 'probe', state: { ...state, isProbing: true } };
  }
}

/** The state after a call has ended. An open or half-open breaker reacts only to its probe. */
export function settle(
  state: BreakerState,
  admission: Admission,
  outcome: CallOutcome,
  nowMs: number,
): BreakerState {
  if (state.kind === 'closed') return settleClosed(state.failuresMs, outcome, nowMs);
  if (state.kind === 'open' || admission !== 'probe') return state;
  if (outcome === 'failure') return { kind: 'open', openedMs: nowMs };
  const successes = state.successes + (outcome === 'success' ? 1 : 0);
  if (successes >= limits.breakerSuccesses) return closedBreaker;
  return { kind: 'half-open', successes, isProbing: false };
}

function settleClosed(
  before: readonly number[],
  outcome: CallOutcome,
  nowMs: number,
): BreakerState {
  if (before.length === 0 && outcome !== 'failure') return closedBreaker;
  const failuresMs = before.filter((atMs) => atMs > nowMs - limits.breakerWindowMs);
  if (outcome === 'success') failuresMs.shift();
  if (outcome === 'failure') failuresMs.push(nowMs);
  if (failuresMs.length >= limits.breakerFailures) return { kind: 'open', openedMs: nowMs };
  return { kind: 'closed', failuresMs };
}

/** The breakers of all peers. Healthy peers take no memory. */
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
