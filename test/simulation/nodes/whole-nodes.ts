/** Invariants of the nodes after all faults are healed. */

import type { NodeStatus, RunningNode } from '../../../src/cluster/member/index.ts';
import { nextPlacement } from '../../../src/protocols/metadata/index.ts';
import type { SimMachine } from './sim-machine.ts';

type Group = NodeStatus['groups'][number] & { readonly node: number | null };

/** Why some node is not ready, or some group does not have the voters that it should, or null. */
export function whyNotVoters(machines: readonly SimMachine[]): string | null {
  const statuses: NodeStatus[] = [];
  for (const { number, node, isUsed } of machines) {
    if (isUsed && node === null) return `machine ${number} is down`;
    if (!isUsed || node === null) continue;
    if (node.phase !== 'ready') return `machine ${number} is ${node.phase}: ${whyNotWell(node)}`;
    statuses.push(node.status());
  }
  const groups = replicasOf(statuses);
  for (const { node, group, leader, role } of groups) {
    if (leader === null) return `node ${node} knows no leader of group ${group}`;
    if (role === 'learner') return `node ${node} is a learner of group ${group}`;
  }
  const directory = statuses.find((status) => {
    return status.groups.some(({ group, isServing }) => group === 0 && isServing);
  });
  return directory === undefined ? 'nobody has the directory' : whyNotPlaced(directory, groups);
}

/** Why not every node has everything, or null. */
export function whyNotWhole(machines: readonly SimMachine[]): string | null {
  const why = whyNotVoters(machines);
  if (why !== null) return why;
  const groups = replicasOf(machines.flatMap(({ node }) => node?.status() ?? []));
  for (const { node, group, applied } of groups) {
    const same = groups.filter((other) => other.group === group);
    const wanted = Math.max(...same.map(({ committed }) => committed));
    if (applied !== wanted) return `node ${node} has ${applied} of ${wanted} of group ${group}`;
  }
  return null;
}

function whyNotWell(node: RunningNode): string {
  return node
    .checks()
    .flatMap(({ isWell, why }) => (isWell ? [] : [why]))
    .join(' ');
}

function replicasOf(statuses: readonly NodeStatus[]): Group[] {
  const all = statuses.flatMap(({ node, groups }) => groups.map((group) => ({ ...group, node })));
  return all.filter(({ role }) => role !== 'none');
}

/** Why some shard is not where the directory wants it, or the directory wants to move one. */
function whyNotPlaced(status: NodeStatus, groups: readonly Group[]): string | null {
  const { nodes, shards, replicas: replicasWanted } = status;
  const moving = nodes.find(({ state }) => state !== 'ACTIVE' && state !== 'LEFT');
  if (moving !== undefined) return `node ${moving.node} is ${moving.state}`;
  const names = new Map(nodes.map(({ node, incarnation }) => [node, `${node}.${incarnation}`]));
  for (const { shard, members } of shards) {
    const leader = groups.find(({ group, isServing }) => group === shard && isServing);
    if (leader === undefined) return `nobody serves group ${shard}`;
    const voters = leader.voters.map(({ node, incarnation }) => `${node}.${incarnation}`).sort();
    const wanted = members.map((node) => names.get(node)).sort();
    if (leader.learners.length > 0 || String(voters) !== String(wanted)) {
      return `group ${shard} is at ${voters}, and should be at ${wanted}`;
    }
  }
  const next = nextPlacement({ nodes, shards, slots: null, replicasWanted }, new Set());
  return next === null ? null : `group ${next.shard} should be at ${next.members}`;
}
