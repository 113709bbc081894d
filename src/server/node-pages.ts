/**
 * A node's HTTP pages for probes and Prometheus.
 *
 *   /livez              200 while the process answers, in any state of the cluster
 *   /readyz             503 with the reasons while clients should use other nodes; ?verbose
 *   /metrics            all metrics
 *   /metrics/sharding   consensus and redundancy alone
 */

import type { NodeCheck, RunningNode } from '../cluster/index.js';
import type { HttpPages, HttpReply } from '../io/index.js';

type Observed = Pick<RunningNode, 'checks' | 'metrics'>;

export interface Readiness {
  /** Why clients should use other nodes; empty when the node serves. */
  readonly reasons: readonly string[];
  /** Problems that do not affect readiness, such as another node being unreachable. */
  readonly notes: readonly string[];
}

const metricsType = 'text/plain; version=0.0.4; charset=utf-8';
const shardingFamily = /^# HELP themis_(?:paxos|shard)_/;
/** Checks that decide readiness. One unreachable node must not take the others out of service. */
const decisive: ReadonlySet<string> = new Set(['serving', 'leaders']);
const opening: NodeCheck = { name: 'serving', isWell: false, why: 'its folder is being opened' };

/** `node` returns null until the node's folder is open. */
export function nodePages(node: () => Observed | null): HttpPages {
  const metrics = async (isWanted: (family: string) => boolean): Promise<HttpReply> => {
    const text = await node()?.metrics();
    if (text === undefined) return { status: 503, body: `${opening.why}\n` };
    const families = text.split(/^(?=# HELP )/m).filter(isWanted);
    return { status: 200, type: metricsType, body: families.join('') };
  };
  return {
    '/livez': async () => ({ status: 200, body: 'ok\n' }),
    '/readyz': async (query) => readyPage(node()?.checks() ?? [opening], query.has('verbose')),
    '/metrics': () => metrics(() => true),
    '/metrics/sharding': () => metrics((family) => shardingFamily.test(family)),
  };
}

export function readinessOf(checks: readonly NodeCheck[]): Readiness {
  const failing = checks.filter(({ isWell }) => !isWell);
  const isDecisive = ({ name }: NodeCheck): boolean => decisive.has(name);
  const why = (check: NodeCheck): string => check.why;
  return {
    reasons: failing.filter(isDecisive).map(why),
    notes: failing.filter((check) => !isDecisive(check)).map(why),
  };
}

function readyPage(checks: readonly NodeCheck[], isVerbose: boolean): HttpReply {
  const { reasons } = readinessOf(checks);
  const all = checks.map(({ name, isWell, why }) =>
    isWell ? `[+] ${name}` : `[-] ${name}: ${why}`,
  );
  const lines = isVerbose ? all : [...reasons];
  const isReady = reasons.length === 0;
  if (isReady) lines.push('ok');
  return { status: isReady ? 200 : 503, body: `${lines.join('\n')}\n` };
}
