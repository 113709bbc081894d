/** Metrics of a client's sessions. No label names a node: there may be many. */
import { fellSilent } from '../../runtime/base/index.js';
import type { Counter, Gauge, MetricsArena } from '../../runtime/telemetry/index.js';

export class SessionMetrics {
  readonly #gauges: ReadonlyMap<string, Gauge>;
  readonly #hung: Counter;

  constructor(arena: MetricsArena) {
    const gaugeOf = (state: string): [string, Gauge] => {
      return [state, arena.gauge('themis_rpc_connections', 'Connections to peers.', { state })];
    };
    this.#gauges = new Map(['idle', 'busy'].map(gaugeOf));
    this.#hung = arena.counter(
      'themis_rpc_connections_hung_total',
      'Connections closed because the peer did not answer on them.',
    );
  }

  /** `states`: one for each connection. */
  count(states: readonly string[]): void {
    for (const [state, gauge] of this.#gauges)
      gauge.set(states.filter((one) => one === state).length);
  }

  lost(error: unknown): void {
    if (fellSilent(error)) this.#hung.inc();
  }
}
