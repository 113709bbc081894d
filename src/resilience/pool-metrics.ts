/** Metrics of a connection pool. */
import type { Counter, Gauge, MetricsArena } from '../telemetry/index.js';

export interface PoolMetrics {
  readonly idle: Gauge;
  readonly busy: Gauge;
  readonly hung: Counter;
}

export function definePoolMetrics(arena: MetricsArena): PoolMetrics {
  const connections = (state: string): Gauge =>
    arena.gauge('themis_rpc_connections', 'Connections to peers.', { state });
  return {
    idle: connections('idle'),
    busy: connections('busy'),
    hung: arena.counter(
      'themis_rpc_connections_hung_total',
      'Connections closed because the peer did not answer on them.',
    ),
  };
}
