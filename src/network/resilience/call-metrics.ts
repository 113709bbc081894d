/** Metrics of retries, hedges and breakers. No label names a peer: there may be many. */
import type { Counter, Gauge, MetricsArena } from '../../runtime/telemetry/index.ts';

export type CallMetrics = Readonly<ReturnType<typeof defineCallMetrics>>;

export function defineCallMetrics(arena: MetricsArena) {
  const retries = (methods: string): Counter =>
    arena.counter('themis_rpc_retries_total', 'Calls to peers that were sent again.', { methods });
  const hedges = (result: string): Counter =>
    arena.counter(
      'themis_rpc_hedges_total',
      'Times that other peers were asked because the first was late.',
      { result },
    );
  const breakers = (state: string): Gauge =>
    arena.gauge('themis_rpc_breakers', 'Circuit breakers that are not closed.', { state });
  return {
    retries: { read: retries('read'), write: retries('write') },
    hedges: { won: hedges('won'), lost: hedges('lost') },
    budgetRefusals: arena.counter(
      'themis_rpc_budget_refusals_total',
      'Retries and hedges that were dropped or postponed because their budget was used up.',
    ),
    overloadRefusals: arena.counter(
      'themis_rpc_overload_refusals_total',
      'Calls that were refused because their shard answers more slowly than calls arrive.',
    ),
    breakersOpened: arena.counter(
      'themis_rpc_breakers_opened_total',
      'Times a circuit breaker opened.',
    ),
    openBreakers: breakers('open'),
    halfOpenBreakers: breakers('half_open'),
  };
}
