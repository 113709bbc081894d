/** The status that a node reports for its replicas. */
import type { ShardHealthReport } from '../../storage/blob/index.js';
import type { ReplicaSummary } from '../replica/index.js';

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
