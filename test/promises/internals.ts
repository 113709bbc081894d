/** The suite's only import from below the public API: it moves the leader of a group. */
import { ReplicaNode } from '../../src/cluster/replica/shards/replica-node.js';

/** No public call moves a leader, so every node of this process is recorded as it starts. */
const nodes = new Set<ReplicaNode>();
const { addGroup } = ReplicaNode.prototype;
ReplicaNode.prototype.addGroup = function (this: ReplicaNode, group) {
  nodes.add(this);
  return addGroup.call(this, group);
};

/** Hands a group to the next of three nodes. False if it has no leader, or kept it. */
export async function moveLeader(group: number): Promise<boolean> {
  for (const node of nodes) {
    if (!node.isRunning) nodes.delete(node);
    else if (node.replica(group)?.role.kind === 'leader') {
      return node.transfer(group, (node.self.node % 3) + 1);
    }
  }
  return false;
}
