/** Nodes by zone, with their replicas and the actions on them. */
import type { VNode } from 'preact';
import type { NodeHealth } from '../../../../store/contract/index.ts';
import { counted } from '../../phrases.ts';
import { actionButton } from '../parts/action-dialog.ts';
import { useView } from '../parts/api.ts';
import {
  activityPanel,
  chipLegend,
  nodeStanding,
  replicasOfNode,
  type ViewProps,
  zonesOf,
} from '../parts/cluster-parts.ts';
import {
  badge,
  el,
  empty,
  type Markup,
  panel,
  type TableColumn,
  table,
} from '../parts/elements.ts';
import { percent } from '../parts/format.ts';
import { diskMeter } from './capacity.ts';

export function NodesView({ health, about }: ViewProps): VNode {
  const measured = useView('capacity', 30_000).value?.nodes ?? [];
  if (health.nodes.length === 0) return panel('Nodes', null, empty('This store has no replicas.'));
  const usageOf = ({ node, condition }: NodeHealth) =>
    measured.find((one) => one.node === node && condition !== 'silent');
  const rows = zonesOf(health).flatMap(([, nodes]) => nodes);
  const columns: TableColumn<NodeHealth>[] = [
    ['Zone', ({ zone }) => el('span.zone', zone || '–')],
    ['Node', ({ node, address }) => [el('strong', `Node ${node}`), el('code.under', address)]],
    ['State', (node) => badge(...nodeStanding(node))],
    ['Version', ({ release, version }) => release ?? version ?? '–'],
    ['Shards', ({ node }) => replicasOfNode(health, node), 'wrap'],
    ['Disk', (node) => diskMeter(usageOf(node))],
    ['Busy', (node) => percent(usageOf(node)?.busy), 'number'],
    [
      'May stop',
      ({ whyNotStop, condition }) =>
        condition === 'silent' ? '–' : whyNotStop === null ? 'yes' : badge('warn', 'no'),
    ],
  ];
  if (about.isCluster) columns.push(['Actions', buttons, 'buttons']);
  const notes = rows.flatMap(({ node, why, whyNotStop, condition }) => [
    ...(why === '' ? [] : [{ node, kind: condition, text: why }]),
    ...(whyNotStop === null || condition === 'silent'
      ? []
      : [{ node, kind: 'may not stop', text: whyNotStop }]),
  ]);
  return el(
    'div.stack',
    activityPanel(health.activities),
    panel(
      `${counted(rows.length, 'node')} by zone`,
      chipLegend(),
      table('Nodes', rows, columns, ({ node }) => node),
    ),
    notes.length > 0 &&
      panel(
        'Reasons',
        null,
        table('Reasons', notes, [
          ['Node', ({ node }) => el('strong', `Node ${node}`)],
          ['State', ({ kind }) => kind],
          ['Because', ({ text }) => text, 'wrap'],
        ]),
      ),
  );
}

function buttons({ node, state }: NodeHealth): Markup {
  const kinds = ['drain', state === 'DRAINING' ? 'stay' : 'leave', 'fence'] as const;
  return kinds.map((kind) => actionButton({ kind, node }, `node ${node}`));
}
