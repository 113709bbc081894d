/**
 * Decides from gossip whether a node may be fenced, and computes the fence's update. Pure. To fence
 * a node is to end its incarnation in the directory: all nodes refuse that process and its folder.
 */

import type { MemberName } from '../../../protocols/consensus/index.ts';
import {
  type Introduction,
  inState,
  isTakingPart,
  type NodeRecord,
  type Topology,
  type TopologyUpdate,
} from '../../../protocols/metadata/index.ts';
import { invalid, ThemisError } from '../../../runtime/base/index.ts';
import { groupName, withoutNode } from '../../../store/health/index.ts';
import { isSameMember } from '../../replica/index.ts';
import { withSpareFor } from './spares.ts';

export interface NodeNeed {
  /** `unknown` is temporary: it ends with an election or a survey. */
  readonly kind: 'needed' | 'unknown';
  /** A sentence without its period. */
  readonly why: string;
}

/**
 * Why the cluster may need this node, or null. `answers` are recent introductions. The node's own
 * may be older, since its vote is not counted.
 */
export function needOf(
  node: number,
  topology: Topology,
  answers: readonly Introduction[],
): NodeNeed | null {
  const current = answers.filter((answer) => isCurrent(answer, topology));
  const groups = groupsOf(topology, current);
  const isJoining = topology.nodes.some((one) => one.node === node && one.state === 'JOINING');
  const own = current.find(({ membership }) => membership?.self.node === node);
  const risks =
    isJoining || own?.fragments === 0 ? [] : current.flatMap(({ vitals }) => vitals?.risks ?? []);
  const values = risks.map((risk) => {
    return {
      ...risk,
      isSurveyed: risk.surveyed.length > 0,
      wasAsked: risk.surveyed.includes(node),
    };
  });
  const { quorums, valueNeeds } = withoutNode(node, { groups, values });
  const short = quorums.find(({ needsNode }) => needsNode);
  if (short !== undefined) {
    const [name, { length }] = [groupName(short.group.shard), short.group.replicas];
    const why =
      length === 1
        ? `it has the only copy of ${name}`
        : `${name} would be left with ${short.left} of its ${length} replicas, which is no majority`;
    return { kind: 'needed', why };
  }
  const exposed = valueNeeds.find(({ need }) => need !== 'unsurveyed')?.values.shard;
  if (exposed !== undefined) {
    return {
      kind: 'needed',
      why: `it may have the only copy of a large value of shard ${exposed}`,
    };
  }
  const unled = groups.find(({ isLed }) => !isLed)?.shard;
  if (unled !== undefined) return { kind: 'unknown', why: `${groupName(unled)} has no leader` };
  const unsurveyed = valueNeeds[0]?.values.shard;
  if (unsurveyed === undefined) return null;
  return { kind: 'unknown', why: `the large values of shard ${unsurveyed} are being surveyed` };
}

/** Throws THEMIS_FENCE_REFUSED, or THEMIS_UNAVAILABLE while the answer is unknown. */
export function requireNoNeed(node: number, need: NodeNeed | null): void {
  if (need === null) return;
  const start = `Node ${node} was not fenced: ${need.why}.`;
  if (need.kind === 'unknown') throw new ThemisError('THEMIS_UNAVAILABLE', `${start} Retry.`);
  const advice = 'Bring other nodes back or add one, and wait until they have the data.';
  throw new ThemisError('THEMIS_FENCE_REFUSED', `${start} ${advice}`);
}

/** Whether the incarnation has ended already. Throws THEMIS_CONFIG_INVALID for an unknown one. */
export function hasEnded({ node, incarnation }: MemberName, { nodes }: Topology): boolean {
  const record = nodes.find((one) => one.node === node && one.state !== 'LEFT');
  if (record === undefined) {
    throw invalid(`The cluster has no node ${node}.`);
  }
  if (incarnation < 1 || incarnation > record.incarnation) {
    const message = `Node ${node} has no incarnation ${incarnation}; its newest is ${record.incarnation}.`;
    throw invalid(message);
  }
  return incarnation < record.incarnation || record.isFenced === true;
}

/** Raises the node's incarnation: every release takes that as the end of the old process. */
export function fenceUpdate(
  record: NodeRecord,
  topology: Topology,
  answers: readonly Introduction[],
): TopologyUpdate {
  const gone = inState(record, record.state === 'DRAINING' ? 'DRAINING' : 'LOST');
  const fenced = { ...gone, incarnation: record.incarnation + 1, isFenced: true } as const;
  return { nodes: withSpareFor([fenced], topology, answers) };
}

/** Whether the node takes part under the name that the directory has for it. */
export function isCurrent(answer: Introduction, { nodes }: Topology): boolean {
  const self = answer.membership?.self;
  return isTakingPart(answer) && nodes.some((record) => isSameMember(record, self));
}

/** The voters of each shard, as its newest leader reports them. */
function groupsOf({ shards, nodes }: Topology, current: readonly Introduction[]) {
  // As in the health verdict, a full disk does not count, although it still accepts deletes.
  const storing = current.filter(({ vitals }) => !vitals?.isStalled && !vitals?.isDiskFull);
  const led = current.flatMap((answer) => answer.led).sort((a, b) => b.epoch - a.epoch);
  return shards.map(({ shard, members }) => {
    const group = led.find((one) => one.group === shard);
    // Without a leader the voters are unknown; the directory's members are the best guess.
    const voters = group?.voters ?? nodes.filter(({ node }) => members.includes(node));
    const replicas = voters.map((voter) => ({
      node: voter.node,
      isVoter: true,
      counts: storing.some(({ membership }) => isSameMember(voter, membership?.self)),
    }));
    return { shard, replicas, isLed: group !== undefined };
  });
}
