/** The instruments of one node, or of all nodes of an embedded cluster. */
import { type ConsensusMetrics, defineConsensusMetrics } from '../../protocols/consensus/index.ts';
import { CallMeter, type CallMeterDeps } from '../../runtime/slo/index.ts';
import { MetricsArena } from '../../runtime/telemetry/index.ts';
import { defineMetrics, type EngineMetrics } from '../../store/core/index.ts';

export interface NodeTelemetry {
  /** The arena of `metrics`, which includes the counters of the log thread. */
  readonly arena: MetricsArena;
  readonly metrics: EngineMetrics;
  readonly consensus: ConsensusMetrics;
  readonly calls: CallMeter;
  /** Where calls are timed: at the replicas of a node, or at the database of an embedded cluster. */
  readonly timedAt: 'replicas' | 'database';
}

export function nodeTelemetry(
  groups: number,
  time: CallMeterDeps,
  timedAt: NodeTelemetry['timedAt'],
): NodeTelemetry {
  const arena = new MetricsArena();
  const metrics = defineMetrics(arena);
  const numbers = Array.from({ length: groups }, (_, group) => group);
  const consensus = defineConsensusMetrics(arena, numbers);
  return { arena, metrics, consensus, calls: new CallMeter(time, 'followed'), timedAt };
}
