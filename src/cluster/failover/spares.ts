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
} from '../../metadata/index.js';

/** The changed records, and one activated spare for each that becomes LOST while it has replicas. */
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
    records.push(...activated(record, waiting, answers));
  }
  return records;
}

/** A spare for a replica that has to move while no active node can take it; or none. */
export function spareForStuckReplica(
  { nodes, shards }: Topology,
  answers: readonly Introduction[],
): NodeRecord[] {
  for (const { members } of shards) {
    const gone = nodes.find(({ node, state }) => {
      return members.includes(node) && (state === 'LOST' || state === 'DRAINING');
    });
    const hasRoom = nodes.some(({ node, state }) => state === 'ACTIVE' && !members.includes(node));
    if (gone !== undefined && !hasRoom) return activated(gone, nodes, answers);
  }
  return [];
}

/** Prefers the zone of the node that is gone, which keeps replicas spread over zones. */
function activated(
  gone: NodeRecord,
  nodes: readonly NodeRecord[],
  answers: readonly Introduction[],
): NodeRecord[] {
  const able = answers.filter((answer) => isTakingPart(answer) && answer.vitals?.isServing);
  const spares = nodes.filter(({ node, isSpare }) => {
    return isSpare && able.some(({ membership }) => membership?.self.node === node);
  });
  const spare = spares.find(({ zone }) => zone === gone.zone) ?? spares[0];
  return spare === undefined ? [] : [inState(spare, 'ACTIVE')];
}
