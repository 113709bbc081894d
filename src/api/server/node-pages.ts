/**
 * A node's HTTP pages for probes and Prometheus.
 *
 *   /livez              200 while the process answers, in any state of the cluster
 *   /readyz             503 with the reasons while clients should use other nodes; ?verbose
 *   /readyz?maintenance 503 with the reason unless all data stays available without this node
 *   /metrics            all metrics
 *   /metrics/sharding   consensus, redundancy and objectives alone
 *   /slo, /api/slo      the objectives as JSON
 */

import { type NodeCheck, type RunningNode, readinessOf } from '../../cluster/member/index.ts';
import { escapedLine, isThemisError, ThemisError } from '../../runtime/base/index.ts';
import { nearestWord } from '../../runtime/config/index.ts';
import type { HttpPages, HttpReply } from '../../runtime/io/index.ts';
import { type SloOptions, type SloReport, sloPage } from '../../runtime/slo/index.ts';

type Observed = Pick<RunningNode, 'checks' | 'health' | 'status' | 'metrics' | 'slo'>;

const metricsType = 'text/plain; version=0.0.4; charset=utf-8';
const shardingFamily = /^# HELP themis(?:db)?_(?:paxos|shard|replica|slo)_/;
const opening: NodeCheck = { name: 'serving', isWell: false, why: 'its folder is being opened' };

/** `node` returns null until the node's folder is open. */
export function nodePages(node: () => Observed | null): HttpPages {
  const metrics = async (isWanted: (family: string) => boolean): Promise<HttpReply> => {
    const text = await node()?.metrics();
    if (text === undefined) return { status: 503, body: `${opening.why}\n` };
    const families = text.split(/^(?=# HELP )/m).filter(isWanted);
    return { status: 200, type: metricsType, body: families.join('') };
  };
  const report = async (options: SloOptions): Promise<SloReport> => {
    const observed = node();
    if (observed === null) throw new ThemisError('THEMIS_UNAVAILABLE', opening.why);
    return observed.slo(options);
  };
  const slo = (query: URLSearchParams) => sloPage(report, query);
  return {
    '/livez': async () => ({ status: 200, body: 'ok\n' }),
    '/readyz': async (query) => {
      if (query.has('maintenance')) return maintenancePage(node());
      // A misspelled ?maintenance must not get the plain readiness, which may be 200.
      const meant = [...query.keys()].find((name) => nearestWord(name, ['maintenance']) !== null);
      if (meant !== undefined) return { status: 400, body: 'Did you mean ?maintenance\n' };
      return readyPage(node()?.checks() ?? [opening], query.has('verbose'));
    },
    '/metrics': () => metrics(() => true),
    '/metrics/sharding': () => metrics((family) => shardingFamily.test(family)),
    '/slo': slo,
    '/api/slo': slo,
  };
}

async function maintenancePage(node: Observed | null): Promise<HttpReply> {
  const why = node === null ? opening.why : await whyNotStop(node);
  return why === null
    ? { status: 200, body: 'ok\n' }
    : { status: 503, body: `${escapedLine(why)}\n` };
}

async function whyNotStop(node: Observed): Promise<string | null> {
  try {
    const { nodes } = await node.health();
    // The directory no longer lists a node that has left.
    return nodes.find((one) => one.node === node.status().node)?.whyNotStop ?? null;
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return error.message;
  }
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
