/**
 * What the leader of the metadata shard changes in the directory by itself. Pure: from the
 * directory and from what nodes said last to the records that are written.
 */
import type { MemberName } from '../consensus/index.js';
import {
  type GroupMembers,
  type Introduction,
  isTakingPart,
  type NodeRecord,
  nextPlacement,
  type ShardRecord,
  type Topology,
  type TopologyUpdate,
} from '../metadata/index.js';

export interface Observations {
  /** Of every node that answers, this one included. */
  readonly introductions: readonly Introduction[];
  /** Nodes that have been away for longer than the grace time. */
  readonly lost: ReadonlySet<number>;
}

export function upkeepOf(topology: Topology, seen: Observations): TopologyUpdate {
  const nodes = topology.nodes.flatMap((record) => {
    const next = nodeAsSeen(record, topology, seen);
    return next === record ? [] : [next];
  });
  if (nodes.length > 0) return { nodes };
  const shard = nextPlacement(topology, movingShards(topology, seen));
  return shard === null ? {} : { shards: [shard] };
}

function nodeAsSeen(
  record: NodeRecord,
  { shards }: Topology,
  { introductions, lost }: Observations,
): NodeRecord {
  const { node, incarnation, state } = record;
  const newer = introductions.filter(isTakingPart).find(({ membership }) => {
    return membership?.self.node === node && membership.self.incarnation > incarnation;
  })?.membership?.self;
  // A recovery may have lost the record that gave the node its name.
  if (newer !== undefined) return { ...record, incarnation: newer.incarnation };
  const named = introductions.filter(({ membership }) => {
    return membership?.self.node === node && membership.self.incarnation === incarnation;
  });
  // A copy of its folder may run elsewhere, and wait for its name.
  const met = named.find(isTakingPart) ?? named[0];
  if (met === undefined && !lost.has(node)) return record;
  if (state === 'DRAINING') {
    const isEmpty = shards.every(({ members }) => !members.includes(node));
    const led = introductions.flatMap((one) => one.led);
    // Without a leader nobody knows the members of a shard: it may need this one to get a leader.
    const areKnown = shards.every(({ shard }) => led.some(({ group }) => group === shard));
    const isUsed = !areKnown || led.some((group) => hasMember(group, node));
    // Fragments of a node that is lost are made anew when it has left.
    const isDone = isEmpty && !isUsed && (met?.fragments ?? 0) === 0;
    return isDone ? { ...record, state: 'LEFT' } : record;
  }
  if (met === undefined) return state === 'ACTIVE' ? { ...record, state: 'LOST' } : record;
  const isComplete = met.membership?.phase === 'member';
  const next = isComplete && (state === 'JOINING' || state === 'LOST') ? 'ACTIVE' : state;
  const { address, zone } = met;
  const isSame = next === state && address === record.address && zone === record.zone;
  return isSame ? record : { ...record, address, zone, state: next };
}

/** Shards whose leader has not reported the members that the directory wants. */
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

/** The members that the directory wants a shard to have. */
export function membersOf({ members }: ShardRecord, nodes: readonly NodeRecord[]): MemberName[] {
  return nodes
    .filter(({ node }) => members.includes(node))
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
