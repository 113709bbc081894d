/** A node's health checks, as a pure function of its state. */

import type { NodeRecord } from '../metadata/index.js';
import type { ReplicaSummary } from '../node/index.js';
import type { NodeCheck, NodePhase } from './node.js';

export interface CheckedNode {
  readonly phase: NodePhase;
  /** Why the node does not serve yet. */
  readonly waitsFor: string;
  readonly self: number | null;
  readonly nodes: readonly NodeRecord[];
  readonly groups: readonly ReplicaSummary[];
  /** Nodes that answer gossip. */
  readonly reachable: ReadonlySet<number>;
  readonly findings: readonly string[];
  /** Findings about certificates and the audit log. */
  readonly security: readonly string[];
}

/** The nodes that are expected to answer gossip, and do not. */
export function awayNodes({
  self,
  nodes,
  reachable,
}: Pick<CheckedNode, 'self' | 'nodes' | 'reachable'>): NodeRecord[] {
  return nodes.filter(({ node, state }) => {
    return (state === 'ACTIVE' || state === 'DRAINING') && node !== self && !reachable.has(node);
  });
}

export function nodeChecks(node: CheckedNode): NodeCheck[] {
  const { phase, waitsFor, groups, findings, security } = node;
  const used = groups.filter(({ role }) => role !== 'none');
  const leaderless = used.filter(({ leader }) => leader === null).map(({ group }) => group);
  const learning = used.filter(({ role }) => role === 'learner').map(({ group }) => group);
  const away = awayNodes(node);
  return [
    check('serving', phase === 'ready' ? '' : phase === 'starting' ? waitsFor : `it is ${phase}`),
    check('leaders', sentence('no leader of shard', leaderless)),
    check('replicas', sentence('still copying shard', learning) || findings.join(' ')),
    check('security', security.join(' ')),
    check('peers', away.map(({ node: n, address }) => `node ${n} (${address}) is away`).join(', ')),
  ];
}

function check(name: string, why: string): NodeCheck {
  return { name, isWell: why === '', why };
}

function sentence(what: string, groups: readonly number[]): string {
  return groups.length === 0 ? '' : `${what} ${groups.join(', ')}`;
}
