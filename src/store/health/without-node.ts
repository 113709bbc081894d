/**
 * Decides whether the cluster can do without a node. Pure. Three callers word the result:
 *
 *   cluster/member/failover/fence-rules.ts      may it be fenced or powered off?   from gossip
 *   node-health.ts                              may it stop now?                   from reports
 *   tools/console/server/cluster-forecasts.ts   what does a fence put at risk?     from reports
 */

interface CountedGroup {
  /** `counts`: the replica is a voter that can acknowledge writes now. */
  readonly replicas: readonly { node: number; isVoter: boolean; counts: boolean }[];
}

/** The large values of a shard, according to the last survey of their fragments. */
export interface SurveyedValues {
  readonly isSurveyed: boolean;
  /** Whether the survey asked the node in question; null if that is unknown. */
  readonly wasAsked: boolean | null;
  /** A value needs every fragment that the survey found. */
  readonly isFragile: boolean;
  /** The survey found too few fragments of a value. */
  readonly isLost: boolean;
}

interface ClusterPicture<Group, Values> {
  readonly groups: readonly Group[];
  readonly values: readonly Values[];
  /** Other nodes that are about to stop, and so do not count either. */
  readonly stopping?: readonly number[];
}

export interface QuorumLeft<Group> {
  readonly group: Group;
  /** Voters that still count. */
  readonly left: number;
  /** Further voters that may fail; negative without a majority. */
  readonly margin: number;
  /** The node is a voter, and the others are no majority. */
  readonly needsNode: boolean;
}

/**
 *   fragile     the node may hold a fragment that a value cannot spare
 *   unsurveyed  the state of the values is unknown
 *   lost        the node was not asked, and may hold the fragments that count as lost
 */
export type ValueNeed = 'fragile' | 'unsurveyed' | 'lost';

/** Returns the groups with a replica at the node, and the shards whose values may need the node. */
export function withoutNode<Group extends CountedGroup, Values extends SurveyedValues>(
  node: number,
  { groups, values: shards, stopping = [] }: ClusterPicture<Group, Values>,
): { quorums: QuorumLeft<Group>[]; valueNeeds: { values: Values; need: ValueNeed }[] } {
  const stays = (other: number) => other !== node && !stopping.includes(other);
  const quorums = groups.flatMap((group) => {
    const own = group.replicas.find((one) => one.node === node);
    if (own === undefined) return [];
    const left = group.replicas.filter((one) => one.counts && stays(one.node)).length;
    const margin = left - majorityOf(group);
    return { group, left, margin, needsNode: own.isVoter && margin < 0 };
  });
  const valueNeeds = shards.flatMap((values) => {
    const need = valueNeedOf(values);
    return need === null ? [] : { values, need };
  });
  return { quorums, valueNeeds };
}

export function majorityOf({ replicas }: CountedGroup): number {
  return Math.floor(replicas.filter(({ isVoter }) => isVoter).length / 2) + 1;
}

function valueNeedOf(values: SurveyedValues): ValueNeed | null {
  const { isSurveyed, wasAsked, isFragile, isLost } = values;
  if (isFragile && wasAsked !== false) return 'fragile';
  if (!isSurveyed) return 'unsurveyed';
  return isLost && wasAsked !== true ? 'lost' : null;
}
