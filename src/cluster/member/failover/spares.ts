/**
 * Chooses the spare that takes the place of a node. Pure. A spare is a JOINING node, so it has no
 * replicas and no fragments, and counts for no majority, until it becomes ACTIVE.
 */
import {
  type Introduction,
  inState,
  isTakingPart,
  type NodeRecord,
  type Topology,
} from '../../../protocols/metadata/index.ts';

/** Returns `changed`, plus an activated spare for each node that becomes LOST and has replicas. */
export function withSpareFor(
  changed: readonly NodeRecord[],
  topology: Topology,
  answers: readonly Introduction[],
): NodeRecord[] {
  const records = [...changed];
  for (const record of changed) {
    const before = topology.nodes.find(({ node }) => node === record.node);
    const hasReplicas = topology.shards.some(({ members }) => members.includes(record.node));
    if (record.state !== 'LOST' || before?.state === 'LOST' || !hasReplicas) continue;
    const waiting = topology.nodes.filter(({ node }) => records.every((one) => one.node !== node));
    const spare = bestSpare(record, [...waiting, ...records.filter(isActive)], answers);
    if (spare !== undefined) records.push(inState(spare, 'ACTIVE'));
  }
  return records;
}

/**
 * Activates at most one spare, for a replica that must move and that no active node can take. For
 * a leaving node, it also does so if the spare gives a better spread over zones.
 */
export function spareForStuckReplica(
  { nodes, shards }: Topology,
  answers: readonly Introduction[],
): NodeRecord[] {
  for (const { members } of shards) {
    const gone = nodes.find(({ node, state }) => {
      return members.includes(node) && (state === 'LOST' || state === 'DRAINING');
    });
    const spare = gone && bestSpare(gone, nodes, answers);
    if (gone === undefined || spare === undefined) continue;
    const active = nodes.filter(isActive);
    const kept = active.filter(({ node }) => members.includes(node));
    const hasRoom = active.some((one) => {
      if (kept.includes(one)) return false;
      return gone.state === 'LOST' || inZoneOf(one, kept) <= inZoneOf(spare, kept);
    });
    if (!hasRoom) return [inState(spare, 'ACTIVE')];
  }
  return [];
}

/**
 * Prefers the zone with the fewest active nodes, which allows the most even spread of any number of
 * copies; and then the zone of the node that is gone.
 */
function bestSpare(
  gone: NodeRecord,
  nodes: readonly NodeRecord[],
  answers: readonly Introduction[],
): NodeRecord | undefined {
  const able = answers.filter((answer) => isTakingPart(answer) && answer.vitals?.isServing);
  const spares = nodes.filter(({ node, isSpare }) => {
    return isSpare && able.some(({ membership }) => membership?.self.node === node);
  });
  const active = nodes.filter(isActive);
  const rank = (one: NodeRecord) => 2 * inZoneOf(one, active) + Number(one.zone !== gone.zone);
  return spares.sort((a, b) => rank(a) - rank(b))[0];
}

function isActive({ state }: NodeRecord): boolean {
  return state === 'ACTIVE';
}

function inZoneOf({ zone }: NodeRecord, nodes: readonly NodeRecord[]): number {
  return nodes.filter((one) => one.zone === zone).length;
}
