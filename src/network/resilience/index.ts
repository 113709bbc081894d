/**
 * resilience: calls to peers that may be slow, overloaded or gone.
 *
 *   CallPolicy    the budget, breakers, pauses and metrics that all calls of a process share
 *   PeerCalls     a read at any of several peers: deadline, retries, hedges
 *   LoadLimit     refuses calls past a peer's saturation
 *   SharedLoad    the same at a node, over the calls of many clients
 *   ClientShares  divides the resources of a node among its clients
 *   SilenceWatch  notices a peer that stops answering
 *
 * The router's ShardLeader applies the same policy to calls that only a leader answers.
 *
 * Invariants:
 * - No I/O: callers send and connect; clock, timers and random numbers are injected.
 * - Every table is bounded.
 *
 * May import: base, config, io, telemetry.
 */
export { Applications } from './applications.ts';
export { CallAttempt } from './attempt.ts';
export type { CallOutcome } from './breaker.ts';
export { CallPolicy } from './call-policy.ts';
export {
  type ClientShare,
  ClientShares,
  ResourceLedger,
  unlimitedShare,
} from './client-shares.ts';
export { Deadline } from './deadline.ts';
export { LatencyWindow } from './latency-window.ts';
export { type LoadLimit, LoadShare, type SharedLoad, SilenceWatch } from './load-limit.ts';
export { PeerCalls, type PeerChoice } from './peer-calls.ts';
export { type ResourceBounds, type ShareHolding, within } from './shared-resources.ts';
export type { LoopTiming } from './write-rests.ts';
