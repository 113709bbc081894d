/** A node's health checks, as a pure function of its state. */

import { isPresent, type NodeRecord } from '../../../protocols/metadata/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Health } from '../../../store/contract/index.ts';
import type { ReplicaSummary } from '../../replica/index.ts';
import type { NodeCheck, NodePhase } from '../node.ts';

export interface CheckedNode {
  readonly phase: NodePhase;
  /** Why the node does not serve yet. */
  readonly waitsFor: string;
  /** Why a ready node serves no client yet: see ArchiveGate. */
  readonly whyClosed?: string | null;
  readonly self: number | null;
  readonly nodes: readonly NodeRecord[];
  readonly groups: readonly ReplicaSummary[];
  /** Nodes that answer gossip. */
  readonly reachable: ReadonlySet<number>;
  readonly findings: readonly string[];
  /** Findings about certificates and the audit log. */
  readonly security: readonly string[];
  readonly isExpired: boolean;
  /** Why the node has not caught up since its start; empty once it has. */
  readonly catchingUp: string;
  /** Why it falls behind because its disk is full or hung; empty otherwise. */
  readonly notStoring: string;
}

/** The nodes that are expected to answer gossip, and do not. */
export function awayNodes({
  self,
  nodes,
  reachable,
}: Pick<CheckedNode, 'self' | 'nodes' | 'reachable'>): NodeRecord[] {
  return nodes.filter(isPresent).filter(({ node }) => node !== self && !reachable.has(node));
}

export function nodeChecks(node: CheckedNode): NodeCheck[] {
  const { phase, groups, findings, security } = node;
  const used = groups.filter(({ role }) => role !== 'none');
  const leaderless = used.filter(({ leader }) => leader === null).map(({ group }) => group);
  const learning = used.filter(({ role }) => role === 'learner').map(({ group }) => group);
  const away = awayNodes(node);
  const others = awayNodes({ ...node, reachable: new Set() });
  const isAlone = used.length === 0 && away.length > 0 && away.length === others.length;
  const whyUnled = isAlone
    ? 'it reaches no other active node'
    : sentence('no leader of shard', leaderless);
  return [
    check('serving', whyNotServing(node)),
    check('leaders', whyUnled),
    check('caught-up', phase === 'ready' ? node.catchingUp : ''),
    check('storage', node.notStoring),
    check('certificate', node.isExpired ? 'its certificate has expired' : ''),
    check('replicas', sentence('still copying shard', learning) || findings.join(' ')),
    check('security', security.join(' ')),
    check('peers', away.map(({ node: n, address }) => `node ${n} (${address}) is away`).join(', ')),
  ];
}

function whyNotServing({ phase, waitsFor, whyClosed, self, nodes }: CheckedNode): string {
  if (hasLeft(self, nodes)) return 'it has left the cluster, and may be stopped';
  if (phase === 'ready') return whyClosed ?? '';
  return phase === 'starting' ? waitsFor : `it is ${phase}`;
}

export function hasLeft(self: number | null, nodes: readonly NodeRecord[]): boolean {
  return nodes.some(({ node, state }) => node === self && state === 'LEFT');
}

function check(name: string, why: string): NodeCheck {
  return { name, isWell: why === '', why };
}

function sentence(what: string, groups: readonly number[]): string {
  return groups.length === 0 ? '' : `${what} ${groups.join(', ')}`;
}

export interface Readiness {
  /** Why clients should use other nodes; empty when the node serves. */
  readonly reasons: readonly string[];
  /** Problems that do not affect readiness, such as another node being unreachable. */
  readonly notes: readonly string[];
}

/** Checks that decide readiness. One unreachable node must not take the others out of service. */
const decisive = new Set(['serving', 'leaders', 'caught-up', 'storage', 'certificate']);

export function readinessOf(checks: readonly NodeCheck[]): Readiness {
  const failing = checks.filter(({ isWell }) => !isWell);
  const isDecisive = ({ name }: NodeCheck): boolean => decisive.has(name);
  const why = (check: NodeCheck): string => check.why;
  return {
    reasons: failing.filter(isDecisive).map(why),
    notes: failing.filter((check) => !isDecisive(check)).map(why),
  };
}

/** Why the node's replicas have not caught up, according to `health`; empty if they have. */
export function whyCatchingUp(self: number, health: Health | null): string {
  if (health === null) return 'it has not compared its log with the leaders yet';
  const silent = health.nodes.filter(({ condition }) => condition === 'silent');
  const lacking = health.groups.filter(({ nodes, leader, replicas }) => {
    const problem = replicas.find(({ node }) => node === self)?.problem;
    const isCompared = leader !== null && silent.every(({ node }) => node !== leader);
    return nodes.includes(self) && !(isCompared && (problem === null || problem === 'not storing'));
  });
  return sentence(
    'still catching up in shard',
    lacking.map(({ group }) => group),
  );
}

/**
 * Why a node that cannot write to its disk should leave service; empty unless it lags.
 * Its commit index still advances, so the problem `behind` alone would miss that. If no node can
 * write, none lags, and all stay in service for reads and deletes.
 */
export function whyNotStoring(self: number, health: Health | null): string {
  const own = health?.nodes.find(({ node }) => node === self);
  const isBehind = health?.groups.some(({ replicas, isWritable }) => {
    const replica = replicas.find(({ node }) => node === self);
    if (replica === undefined) return false;
    const isPassed = replicas.some(({ counts, applied }) => {
      return counts && applied - replica.applied > limits.lagEntriesIgnored;
    });
    return isWritable || isPassed || replica.problem === 'behind';
  });
  return own?.condition === 'not storing' && isBehind === true ? own.why : '';
}
