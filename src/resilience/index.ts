/**
 * resilience: calls to peers that may be slow, overloaded or gone.
 *
 *   PeerCalls        one call: deadline, retries, hedges, breakers
 *   ConnectionPool   connections to peers: opened on demand, checked, closed when idle
 *
 * Invariants:
 * - No I/O: callers send and connect; clock, timers and random numbers are injected.
 * - Everything ends by its deadline, and every queue and table is bounded.
 *
 * May import: base, config, io, telemetry.
 */
export type { CallAttempt } from './attempt.js';
export type { CallOutcome } from './breaker.js';
export { defineCallMetrics } from './call-metrics.js';
export { ConnectionPool, type Lease, type PoolableConnection } from './connection-pool.js';
export { Deadline } from './deadline.js';
export { LatencyWindow } from './latency-window.js';
export type { MethodClass } from './method-class.js';
export { PeerCalls, type PeerChoice } from './peer-calls.js';
export { definePoolMetrics } from './pool-metrics.js';
