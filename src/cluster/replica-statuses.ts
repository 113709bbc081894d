/** The status that a node reports for its replicas. */
import type { ShardHealthReport } from '../blob/index.js';
import type { NodeEngine, ReplicaSummary } from '../node/index.js';
import type { NodeReport } from '../shard/index.js';
import type { NodeStatus } from './node.js';

/** A voting replica in the answer of `ShardingService.Status`. */
export interface VoterStatus {
  readonly shard: number;
  /** 0 while it is unknown. */
  readonly leader: number;
  readonly appliedIndex: number;
  readonly largeValues: Record<'degraded' | 'lost' | 'redundancyLeft', number> | undefined;
}

/** `reports`: the large values of the shards that are led here. */
export function replicaStatuses(
  groups: readonly ReplicaSummary[],
  reports: readonly ShardHealthReport[],
): VoterStatus[] {
  return groups
    .filter(({ role }) => role !== 'none' && role !== 'learner')
    .map(({ group, leader, applied }) => {
      const report = reports.find(({ shardId }) => shardId === `${group}`);
      return {
        shard: group,
        leader: leader ?? 0,
        appliedIndex: applied,
        largeValues: report && {
          degraded: report.documentsDegraded,
          lost: report.documentsUnrecoverable,
          redundancyLeft: report.redundancyLeft ?? 0,
        },
      };
    });
}

/** The node's report for status requests. `waitsFor`: why it does not serve yet, or null. */
export function reportOf(
  { node, incarnation, groups }: NodeStatus,
  engine: NodeEngine | null,
  waitsFor: string | null,
): NodeReport {
  const findings = engine?.findings() ?? [];
  return {
    kernel: engine?.kernel.name ?? '',
    findings: waitsFor === null ? findings : [`Node ${node ?? 0} does not serve yet: ${waitsFor}.`],
    groups: groups.flatMap(({ group, role, leader, committed, applied }) => {
      if (role === 'none') return [];
      return [{ group, role, leader, incarnation: incarnation ?? 0, commit: committed, applied }];
    }),
    shards: engine?.valueReports ?? [],
    oldestSnapshot: engine?.leases.oldest ?? null,
    hasVersionFloors: true,
  };
}
