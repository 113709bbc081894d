/** A cluster for people: a sentence, then its nodes and shards. */
import { nodeStateText } from '../../../metadata/index.js';
import { escapedLine } from '../text/escapes.js';
import { type Pair, renderPairs, renderTable } from '../text/table.js';
import type { Terminal } from '../text/terminal.js';
import { countText } from '../text/units-text.js';
import { type ClusterOverview, type ClusterVerdict, stateOf } from './verdict.js';

export function clusterText(
  view: ClusterOverview,
  { verdict, sentence }: ClusterVerdict,
  { style, columns }: Terminal,
): string {
  const paint = { healthy: style.good, degraded: style.warn, failed: style.bad }[verdict];
  const silent = view.nodes.filter(({ answer }) => answer === null);
  const reasons = silent.map(({ node, why }): Pair => [`node ${node}`, why]);
  return [
    paint(escapedLine(sentence)),
    '',
    nodeTable(view),
    shardTable(view),
    renderPairs(reasons, columns),
  ]
    .join('\n')
    .trimEnd();
}

const right = { align: 'right' } as const;

function nodeTable({ nodes, shards }: ClusterOverview): string {
  const leaders = new Map<number, number>();
  for (const node of nodes) {
    for (const { shard, leader } of node.answer?.replicas ?? []) {
      if (leader === node.node && shard !== 0) leaders.set(leader, (leaders.get(leader) ?? 0) + 1);
    }
  }
  const rows = nodes.map(({ node, address, zone, answer, ...record }) => [
    String(node),
    address,
    zone,
    answer === null && !record.isFenced ? 'silent' : nodeStateText(record),
    answer?.version ?? '-',
    String(leaders.get(node) ?? 0),
    String(shards.filter((shard) => shard.nodes.includes(node)).length),
  ]);
  const titles = [
    { title: 'Node', ...right },
    { title: 'Address' },
    { title: 'Zone' },
    { title: 'State' },
    { title: 'Version' },
    { title: 'Leads', ...right },
    { title: 'Shards', ...right },
  ];
  return renderTable(titles, rows);
}

/** Each shard's nodes, its leader, and the lag of its slowest replica. */
export function shardTable(view: ClusterOverview): string {
  const rows = view.shards.map((shard) => {
    const { leader, behind } = stateOf(shard, view);
    const nodes = shard.nodes.join(', ');
    const place = leader === null ? 'none' : `node ${leader}`;
    return [String(shard.shard), place, nodes, countText(shard.slots), countText(behind)];
  });
  const titles = [
    { title: 'Shard', ...right },
    { title: 'Leader' },
    { title: 'Nodes' },
    { title: 'Slots', ...right },
    { title: 'Behind', ...right },
  ];
  return renderTable(titles, rows);
}
