/** Pure questions about the cluster, answered from a node's copy of the directory. */

import type { MemberName } from '../../../protocols/consensus/index.ts';
import type {
  FoundingPlan,
  NodeMembership,
  NodeRecord,
  ShardRecord,
} from '../../../protocols/metadata/index.ts';
import type { ReplicaSummary } from '../../replica/index.ts';
import type { NodeOptions } from '../node.ts';
import { membersOf } from './directory-upkeep.ts';

export function otherNodes(known: NodeMembership | null): readonly NodeRecord[] {
  return known?.nodes.filter(({ node }) => node !== known.self.node) ?? [];
}

/** The addresses of all nodes that have not left. */
export function addressesOf(known: NodeMembership | null): string[] {
  return known?.nodes.filter(({ state }) => state !== 'LEFT').map(({ address }) => address) ?? [];
}

export function addressOf(known: NodeMembership | null, node: number): string | null {
  return known?.nodes.find((record) => record.node === node)?.address ?? null;
}

/**
 * The membership with each node at the address of its newest start. The directory follows later: it
 * needs a leader, and an election needs the addresses. Returns the argument if nothing differs.
 */
export function atNewestAddresses(known: NodeMembership): NodeMembership {
  const nodes = known.nodes.map((record) => {
    const start = known.starts.find(({ node }) => node === record.node);
    if (start?.address === undefined || start.incarnation < record.incarnation) return record;
    return start.address === record.address ? record : { ...record, address: start.address };
  });
  return nodes.every((record, at) => record === known.nodes[at]) ? known : { ...known, nodes };
}

/** Heartbeats pass only between nodes that have a shard in common. */
export function sharesShard(
  { self, shards }: Pick<NodeMembership, 'self' | 'shards'>,
  node: number,
): boolean {
  return shards.some(({ members }) => members.includes(node) && members.includes(self.node));
}

/** The members that the directory wants for a group; null until the node has read it. */
export function wantedMembers(known: NodeMembership, group: number): readonly MemberName[] | null {
  const record = recordOf(known, group);
  return known.revision === 0 || record === undefined ? null : membersOf(record, known.nodes);
}

/** A shard's number is its index, except in old directories that lack the metadata shard. */
function recordOf(
  { shards }: Pick<NodeMembership, 'shards'>,
  group: number,
): ShardRecord | undefined {
  return shards[group]?.shard === group ? shards[group] : shards.find((one) => one.shard === group);
}

/**
 * Corrects the roles by the directory. Consensus never notifies a removed replica, and a learner
 * that replays the log finds itself among the members only near the log's end.
 */
export function placedGroups(
  known: Pick<NodeMembership, 'revision' | 'self' | 'shards'> | null,
  groups: ReplicaSummary[],
): ReplicaSummary[] {
  if (known === null || known.revision === 0) return groups;
  return groups.map((group) => {
    const isWanted = recordOf(known, group.group)?.members.includes(known.self.node) === true;
    if (!isWanted && !group.isServing) return { ...group, role: 'none' };
    return group.role === 'none' && group.applied > 0 ? { ...group, role: 'learner' } : group;
  });
}

/**
 * The nodes that an address most likely belongs to. Several records can have one address: a node
 * that has left, is lost or is stopped keeps its last address, which another node may have taken.
 */
export function nodesAt(nodes: readonly NodeRecord[], address: string): NodeRecord[] {
  const rankOf = ({ state, isFenced }: NodeRecord): number => {
    return state === 'LEFT' ? 3 : Number(state === 'LOST') + Number(isFenced === true);
  };
  const listed = nodes.filter((one) => one.address === address);
  const best = Math.min(...listed.map(rankOf));
  return listed.filter((one) => rankOf(one) === best);
}

/** Whether the option `peers` names no other node. */
export function hasNoPeers({ peers = [] }: NodeOptions, address: string): boolean {
  return peers.every((peer) => peer === address);
}

/** How this node would bootstrap a cluster; null if its options make it join one. */
export function foundingPlanOf(options: NodeOptions, address: string): FoundingPlan | null {
  const { peers = [], shards = null, replicas } = options;
  if (peers.length === 0) return { peers: [address], shards, replicas };
  return peers.includes(address) ? { peers, shards, replicas } : null;
}
