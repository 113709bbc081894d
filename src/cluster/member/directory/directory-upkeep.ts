/**
 * The metadata leader's automatic updates of the directory. Pure: computes the records to write
 * from the directory and the nodes' latest introductions.
 */
import type { MemberName } from '../../../protocols/consensus/index.ts';
import {
  type GroupMembers,
  type Introduction,
  inState,
  isTakingPart,
  type NodeRecord,
  nextPlacement,
  type ShardRecord,
  type Topology,
  type TopologyUpdate,
} from '../../../protocols/metadata/index.ts';
import { spareForStuckReplica, withSpareFor } from '../failover/spares.ts';

export interface Observations {
  /** The latest introduction of every reachable node, this one included. */
  readonly introductions: readonly Introduction[];
  /** Nodes that have been unreachable for longer than the grace period. */
  readonly lost: ReadonlySet<number>;
  /** Addresses at which the leader's own calls are answered. */
  readonly reached: ReadonlySet<string>;
}

export function upkeepOf(topology: Topology, seen: Observations): TopologyUpdate {
  const nodes = topology.nodes.flatMap((record) => {
    const next = nodeAsSeen(record, topology, seen);
    return next === record ? [] : [next];
  });
  if (nodes.length > 0) return { nodes: withSpareFor(nodes, topology, seen.introductions) };
  const spare = spareForStuckReplica(topology, seen.introductions);
  if (spare.length > 0) return { nodes: spare };
  const away = new Set(topology.nodes.map(({ node }) => node));
  for (const { membership } of seen.introductions) away.delete(membership?.self.node ?? 0);
  const shard = nextPlacement(topology, movingShards(topology, seen), away);
  return shard === null ? {} : { shards: [shard] };
}

function nodeAsSeen(
  record: NodeRecord,
  { shards }: Topology,
  { introductions, lost, reached }: Observations,
): NodeRecord {
  const { node, incarnation, state } = record;
  const newer = introductions.filter(isTakingPart).find(({ membership }) => {
    return membership?.self.node === node && membership.self.incarnation > incarnation;
  })?.membership?.self;
  // The node runs as a newer incarnation: a recovery has lost the record that assigned it.
  if (newer !== undefined) return renamed(record, newer.incarnation);
  const named = introductions.filter(({ membership }) => {
    return membership?.self.node === node && membership.self.incarnation === incarnation;
  });
  // A second process on a copy of the folder may have the same name; prefer the one that votes.
  const introduction = named.find(isTakingPart) ?? named[0];
  if (introduction === undefined && !lost.has(node) && !record.isFenced) return record;
  if (state === 'DRAINING') {
    const isEmpty = shards.every(({ members }) => !members.includes(node));
    const led = introductions.flatMap((one) => one.led);
    // Without a leader a shard's members are unknown, and its election may need this node.
    const ledGroups = new Set(led.map(({ group }) => group));
    const areKnown = shards.every(({ shard }) => ledGroups.has(shard));
    const isUsed = !areKnown || led.some((group) => hasMember(group, node));
    // The fragments of a lost node are rebuilt after it has left.
    const isDone = isEmpty && !isUsed && (introduction?.fragments ?? 0) === 0;
    return isDone ? { ...record, state: 'LEFT' } : record;
  }
  if (introduction === undefined) return state === 'ACTIVE' ? { ...record, state: 'LOST' } : record;
  // Active nodes count in the quorum for starts, so the leader first checks that the address works.
  const isUnproven = state === 'JOINING' && !reached.has(introduction.address);
  const next = isUnproven ? record : admitted(record, introduction, shards);
  const { address, zone } = introduction;
  const isSame = address === record.address && zone === record.zone;
  return isSame ? next : { ...next, address, zone };
}

/** A started node becomes active. It becomes a spare instead if it asks to and holds no data. */
function admitted(
  record: NodeRecord,
  { membership, vitals, fragments }: Introduction,
  shards: readonly ShardRecord[],
): NodeRecord {
  const { node, state, isSpare } = record;
  if (membership?.phase !== 'member' || (state !== 'JOINING' && state !== 'LOST')) return record;
  const isEmpty = fragments === 0 && shards.every(({ members }) => !members.includes(node));
  if (vitals?.wantsSpare !== true || !isEmpty) return inState(record, 'ACTIVE');
  return isSpare ? record : { ...record, state: 'JOINING', isSpare: true };
}

/** The record of a node whose process has a new incarnation. */
export function renamed(
  { isFenced, joinId, ...record }: NodeRecord,
  incarnation: number,
): NodeRecord {
  return { ...record, incarnation };
}

/** Shards whose leader has not reported the directory's target members. */
export function movingShards(
  { nodes, shards }: Topology,
  { introductions }: Pick<Observations, 'introductions'>,
): ReadonlySet<number> {
  const led = new Map(introductions.flatMap((one) => one.led.map((group) => [group.group, group])));
  const moving = shards.filter((shard) => {
    const group = led.get(shard.shard);
    return group === undefined || !isPlaced(group, membersOf(shard, nodes));
  });
  return new Set(moving.map(({ shard }) => shard));
}

/** The target members of a shard, according to the directory. Fenced nodes are left out. */
export function membersOf({ members }: ShardRecord, nodes: readonly NodeRecord[]): MemberName[] {
  return nodes
    .filter(({ node, isFenced }) => members.includes(node) && !isFenced)
    .map(({ node, incarnation }) => ({ node, incarnation }));
}

function isPlaced({ voters, learners }: GroupMembers, wanted: readonly MemberName[]): boolean {
  if (learners.length > 0 || voters.length !== wanted.length) return false;
  return wanted.every(({ node, incarnation }) => {
    return voters.some((voter) => voter.node === node && voter.incarnation === incarnation);
  });
}

function hasMember({ voters, learners }: GroupMembers, node: number): boolean {
  return [...voters, ...learners].some((member) => member.node === node);
}
