/** The verdict as gauges, for alerts. */

import type { MetricsArena } from '../../../runtime/telemetry/index.js';
import { type Health, verdictCodes } from '../../contract/index.js';

/** Null: there is no verdict yet, because the store is being opened. */
export type ShowHealth = (health: Pick<Health, 'verdict' | 'mayFail'> | null) => void;

/** For a node without a verdict. It serves nothing, and must not outvote those that say `failed`. */
export const unjudgedNode = { verdict: 'failed', mayFail: 0 } as const;

export function defineHealthGauges(arena: MetricsArena): ShowHealth {
  const verdict = arena.gauge(
    'themis_health_verdict',
    'The verdict: 0 healthy, 1 degraded, 2 failed.',
  );
  const mayFail = arena.gauge(
    'themis_health_nodes_may_fail',
    'Nodes that may fail while all data stays available.',
  );
  return (health) => {
    verdict.set(verdictCodes[health?.verdict ?? 'degraded']);
    mayFail.set(health?.mayFail ?? 0);
  };
}
