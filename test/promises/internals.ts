/** The suite's only imports from below the public API: they move leaders, and count steps. */
import { LeaderTransfers } from '../../src/cluster/member/directory/leader-transfers.js';
import { ReplicaNode } from '../../src/cluster/replica/shards/replica-node.js';
import { OwnCursor } from '../../src/protocols/transaction/sorted-writes.js';

/** No public call moves a leader, so every node of this process is recorded as it starts. */
const nodes = new Set<ReplicaNode>();
const { addGroup } = ReplicaNode.prototype;
ReplicaNode.prototype.addGroup = function (this: ReplicaNode, group) {
  nodes.add(this);
  return addGroup.call(this, group);
};

/** Hands a group to a node, by default the next of three. False if that node has not taken it. */
export async function moveLeader(group: number, to?: number): Promise<boolean> {
  for (const node of nodes) {
    if (!node.isRunning) nodes.delete(node);
    else if (node.replica(group)?.role.kind === 'leader') {
      return node.self.node === to || node.transfer(group, to ?? (node.self.node % 3) + 1);
    }
  }
  return false;
}

const { balance } = LeaderTransfers.prototype;

/** Whether the nodes of this process move leaders by themselves. */
export function letNodesPlaceLeaders(isOn: boolean): void {
  LeaderTransfers.prototype.balance = isOn ? balance : () => undefined;
}

/** Counts the steps of transactions' cursors over their own writes while `work` runs. */
export async function ownWritesPassed(work: () => Promise<unknown>): Promise<number> {
  const { next } = OwnCursor.prototype;
  let steps = 0;
  OwnCursor.prototype.next = function () {
    steps++;
    next.call(this);
  };
  await work().finally(() => Object.assign(OwnCursor.prototype, { next }));
  return steps;
}
