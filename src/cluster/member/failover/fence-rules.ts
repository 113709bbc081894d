/** Decides whether the cluster can do without a node, and what its fence changes. Pure. */

import type { MemberName } from '../../../protocols/consensus/index.js';
import {
  type GroupMembers,
  type Introduction,
  inState,
  isTakingPart,
  type NodeRecord,
  type Topology,
  type TopologyUpdate,
  type ValueRisk,
} from '../../../protocols/metadata/index.js';
import { ThemisError } from '../../../runtime/base/index.js';
import { withSpareFor } from './spares.js';

export interface NodeNeed {
  /** `unknown` ends by itself, for example with an election. */
  readonly kind: 'needed' | 'unknown';
  /** A sentence without its period. */
  readonly why: string;
}

/**
 * Why the cluster may need this node, or null. `answers` are recent introductions; that of the node
 * itself may be older, since it counts for no majority.
 */
export function needOf(
  node: number,
  topology: Topology,
  answers: readonly Introduction[],
): NodeNeed | null {
  const current = answers.filter((answer) => isCurrent(answer, topology));
  const able = current.flatMap(({ membership, vitals }) => {
    // As in the verdict of the health: a full disk stores nothing, although it takes deletes.
    const isStoring = vitals?.isStalled !== true && vitals?.isDiskFull !== true;
    const isAble = membership?.self.node !== node && isStoring;
    return isAble && membership !== null ? [membership.self] : [];
  });
  const led = current.flatMap((answer) => answer.led).sort((a, b) => b.epoch - a.epoch);
  const needs = topology.shards.flatMap(({ shard, members }): NodeNeed[] => {
    const group = led.find((one) => one.group === shard);
    if (group !== undefined) return majorityNeed(node, group, able);
    // Without a leader the voters are unknown; the directory's members are the best guess.
    const voters = topology.nodes.filter((record) => members.includes(record.node));
    const unknown = { kind: 'unknown', why: `${nameOf(shard)} has no leader` } as const;
    return [...majorityNeed(node, { group: shard, voters }, able), unknown];
  });
  const record = topology.nodes.find((one) => one.node === node);
  const own = current.find(({ membership }) => membership?.self.node === node);
  if (record?.state !== 'JOINING' && own?.fragments !== 0) {
    const risks = current.flatMap(({ vitals }) => vitals?.risks ?? []);
    needs.push(...risks.flatMap((risk) => valueNeed(node, risk)));
  }
  return needs.find(({ kind }) => kind === 'needed') ?? needs[0] ?? null;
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
    throw new ThemisError('THEMIS_CONFIG_INVALID', `The cluster has no node ${node}.`);
  }
  if (incarnation < 1 || incarnation > record.incarnation) {
    const message = `Node ${node} has no incarnation ${incarnation}; its newest is ${record.incarnation}.`;
    throw new ThemisError('THEMIS_CONFIG_INVALID', message);
  }
  return incarnation < record.incarnation || record.isFenced === true;
}

/** Raises the incarnation, which is the sign of an ended process for every release. */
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
  return isTakingPart(answer) && nodes.some((record) => isSame(record, self));
}

function majorityNeed(
  node: number,
  { group, voters }: Pick<GroupMembers, 'group' | 'voters'>,
  able: readonly MemberName[],
): NodeNeed[] {
  if (voters.every((voter) => voter.node !== node)) return [];
  const left = voters.filter((voter) => able.some((one) => isSame(voter, one))).length;
  if (2 * left > voters.length) return [];
  const why =
    voters.length === 1
      ? `it has the only copy of ${nameOf(group)}`
      : `${nameOf(group)} would be left with ${left} of its ${voters.length} replicas, which is no majority`;
  return [{ kind: 'needed', why }];
}

function valueNeed(node: number, { shard, surveyed, isFragile, isLost }: ValueRisk): NodeNeed[] {
  if (surveyed.length === 0) {
    return [{ kind: 'unknown', why: `the large values of shard ${shard} are being surveyed` }];
  }
  if (!(surveyed.includes(node) ? isFragile : isLost)) return [];
  return [{ kind: 'needed', why: `it may have the only copy of a large value of shard ${shard}` }];
}

function isSame(a: MemberName, b: MemberName | undefined): boolean {
  return a.node === b?.node && a.incarnation === b.incarnation;
}

function nameOf(shard: number): string {
  return shard === 0 ? 'the metadata shard' : `shard ${shard}`;
}
