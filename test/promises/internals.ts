/** The suite's only imports from below the public API: they move leaders, and count. */

import { setTimeout } from 'node:timers/promises';
import { LeaderTransfers } from '../../src/cluster/member/directory/leader-transfers.ts';
import { NodeDriver } from '../../src/cluster/replica/driver/node-driver.ts';
import { OwnCursor } from '../../src/protocols/transaction/sorted-writes.ts';
import { LiveSnapshots } from '../../src/storage/state/index.ts';

/** No public call moves a leader, so every node of this process is recorded as it starts. */
const nodes = new Set<NodeDriver>();
const { addGroup } = NodeDriver.prototype;
NodeDriver.prototype.addGroup = function (this: NodeDriver, group) {
  nodes.add(this);
  return addGroup.call(this, group);
};

// Load and slow disks depend on the host, so they must not move leaders.
LeaderTransfers.prototype.balance = () => undefined;
LeaderTransfers.prototype.offSlowDisk = () => undefined;

function leaderOf(group: number): NodeDriver | undefined {
  for (const node of nodes) if (!node.isRunning) nodes.delete(node);
  return [...nodes].find((node) => {
    const role = node.replica(group)?.role;
    return role?.kind === 'leader' && role.ready;
  });
}

/**
 * Hands a group to a node, by default the next of three, and waits until it has a leader again.
 * False if that node has not taken it.
 */
export async function moveLeader(group: number, to?: number): Promise<boolean> {
  const node = leaderOf(group);
  if (node === undefined) return false;
  if (node.self.node === to) return true;
  const isMoved = await node.transfer(group, to ?? (node.self.node % 3) + 1);
  while (node.isRunning && leaderOf(group) === undefined) await setTimeout(5);
  return isMoved;
}

/** The snapshots that count towards the limit of open ones, in all stores of this process. */
export let openSnapshots = 0;
const { acquire, release } = LiveSnapshots.prototype;
LiveSnapshots.prototype.acquire = function (version) {
  acquire.call(this, version);
  openSnapshots++;
};
LiveSnapshots.prototype.release = function (version) {
  release.call(this, version);
  openSnapshots--;
};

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
