/** A cluster for people: a sentence, then its nodes and shards. */
import { nodeStateText } from '../../../protocols/metadata/index.ts';
import { countText, escapedLine } from '../../../runtime/base/index.ts';
import type { Health, NodeHealth } from '../../../store/contract/index.ts';
import { type Pair, renderPairs, renderTable } from '../text/table.ts';
import type { Terminal } from '../text/terminal.ts';
import { bytesText } from '../text/units-text.ts';

export function clusterText(health: Health, terminal: Terminal): string {
  const { causes, findings, caveats, nodes } = health;
  const silent = nodes.filter(({ condition }) => condition === 'silent');
  const reasons = silent.map(({ node, reason = '' }): Pair => [`node ${node}`, reason]);
  const further = findings
    .filter((finding) => !causes.includes(finding) && silent.every(({ why }) => why !== finding))
    .map((finding): Pair => ['finding', finding]);
  const notes = [...reasons, ...further, ...caveats.map((caveat): Pair => ['caveat', caveat])];
  const pairs = renderPairs([...activityPairs(health), ...notes], terminal.columns);
  const tables = [nodeTable(health), shardTable(health), ...applicationTable(health)];
  return [headline(health, terminal), '', ...tables, pairs].join('\n').trimEnd();
}

export function headline({ verdict, sentence }: Health, { style }: Terminal): string {
  const paint = { healthy: style.good, degraded: style.warn, failed: style.bad }[verdict];
  return paint(escapedLine(sentence));
}

export function activityPairs({ activities }: Health): Pair[] {
  return activities.map(({ kind, sentence }) => [kind, sentence]);
}

export function applicationTable({ applications = [] }: Health): string[] {
  const rows = applications.map(({ sublevel, bytes, calls, isRefused }) => {
    return [sublevel, bytesText(bytes), countText(calls), isRefused ? 'refused' : 'ok'];
  });
  return rows.length === 0 ? [] : [renderTable(['Sublevel', '>On disks', '>Calls', 'Puts'], rows)];
}

function nodeTable({ nodes }: Health): string {
  const rows = nodes.map((node) => [
    String(node.node),
    node.address,
    node.zone,
    stateText(node),
    node.release ?? node.version ?? '-',
    String(node.leads.length),
    String(node.holds.length),
  ]);
  const titles = ['>Node', 'Address', 'Zone', 'State', 'Version', '>Leads', '>Shards'];
  return renderTable(titles, rows);
}

function stateText(node: NodeHealth): string {
  if (node.condition === 'draining') return node.leads.length > 0 ? 'draining' : 'drained';
  const isGone = node.isFenced === true || (node.state === 'LOST' && node.condition === 'silent');
  return node.condition === 'ok' || isGone ? nodeStateText(node) : node.condition;
}

/** Each shard's nodes, its leader, and the lag of its slowest replica. */
export function shardTable({ groups }: Health): string {
  const shards = groups.filter(({ group }) => group !== 0);
  const rows = shards.map(({ group, leader, nodes, slots, behind }) => {
    const place = leader === null ? 'none' : `node ${leader}`;
    return [String(group), place, nodes.join(', '), countText(slots), countText(behind)];
  });
  const titles = ['>Shard', 'Leader', 'Nodes', '>Slots', '>Behind'];
  return renderTable(titles, rows);
}
