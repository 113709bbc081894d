/** Shards with their replicas and load, and the moves and splits that spread it. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { GroupHealth, Health } from '../../../../store/contract/index.ts';
import { counted } from '../../phrases.ts';
import { actionButton, propose } from '../parts/action-dialog.ts';
import { useView } from '../parts/api.ts';
import { activityPanel, chipLegend, replicaChip, type ViewProps } from '../parts/cluster-parts.ts';
import {
  badge,
  choice,
  el,
  empty,
  field,
  form,
  type Markup,
  meter,
  panel,
  type TableColumn,
  table,
} from '../parts/elements.ts';
import { amount, shardName } from '../parts/format.ts';

/** A shard is hot when it has this multiple of the other shards' mean load. */
const hotFactor = 2;

export function ShardsView({ health, about }: ViewProps): VNode {
  const [isByLoad, setByLoad] = useState(false);
  const loads = useView('usage', 5_000, { seconds: '300' }).value?.shards ?? [];
  const shards = health.groups.filter(({ group }) => group !== 0);
  if (shards.length === 0) return panel('Shards', null, empty('This store has one log.'));
  const loadOf = ({ group }: GroupHealth): number =>
    loads.find(({ shard }) => shard === group)?.callsPerSecond ?? 0;
  const total = shards.reduce((sum, shard) => sum + loadOf(shard), 0);
  const load = (group: GroupHealth): Markup => {
    if (group.group === 0) return '–';
    const own = loadOf(group);
    const isHot = own >= 1 && own > (hotFactor * (total - own)) / (shards.length - 1);
    const bar = meter(total === 0 ? 0 : own / total, `${amount(own)}/s`, isHot ? 'warn' : 'info');
    return [bar, ' ', isHot && badge('warn', 'hot')];
  };
  const replicas = (group: GroupHealth): Markup =>
    el(
      'span.chips',
      group.nodes.toSorted((a, b) => a - b).map((node) => replicaChip(group, node, `${node}`)),
    );
  const columns: TableColumn<GroupHealth>[] = [
    ['Shard', ({ group }) => el('strong', shardName(group))],
    ['State', standing],
    ['On nodes', replicas, 'wide'],
    ['Share of calls', load],
    ['Slots', ({ group, slots }) => (group === 0 ? '–' : amount(slots)), 'number'],
    ['Committed', ({ committed }) => amount(committed), 'number'],
    ['Behind', ({ behind }) => amount(behind), 'number'],
  ];
  const split = ({ group }: GroupHealth): Markup =>
    group !== 0 && actionButton({ kind: 'split', shard: group }, `shard ${group}`);
  if (about.isCluster) columns.push(['Actions', split, 'buttons']);
  const rows = isByLoad ? health.groups.toSorted((a, b) => loadOf(b) - loadOf(a)) : health.groups;
  const orders = Object.entries({ 'By number': false, 'Hottest first': true });
  return el(
    'div.stack',
    activityPanel(health.activities),
    panel(
      counted(shards.length, 'shard'),
      [chipLegend(), choice('Order', orders, isByLoad, setByLoad)],
      table('Shards', rows, columns, ({ group }) => group),
    ),
    about.isCluster && panel('Move a replica', null, moveForm(health, shards)),
  );
}

function standing({ group, slots, isReadable, isWritable, mayFail }: GroupHealth): Markup {
  if (group !== 0 && slots === 0) return badge('info', 'being filled');
  if (!isWritable) return badge('bad', isReadable ? 'read-only' : 'unavailable');
  return mayFail > 0 ? badge('good', `${mayFail} may fail`) : badge('warn', 'none may fail');
}

function moveForm({ nodes }: Health, shards: readonly GroupHealth[]): VNode {
  const select = (name: string, noun: string, numbers: readonly number[]): VNode => {
    const options = numbers.map((value) => el('option', { value, key: value }, `${noun} ${value}`));
    return el('select', { name, required: true }, el('option', { value: '' }, 'Choose'), options);
  };
  const numbers = nodes.map(({ node }) => node);
  return form(
    ({ shard, from, to }) => {
      propose({ kind: 'move', shard: Number(shard), from: Number(from), to: Number(to) });
    },
    field(
      'Replica of',
      select(
        'shard',
        'Shard',
        shards.map(({ group }) => group),
      ),
    ),
    field('From', select('from', 'Node', numbers)),
    field('To', select('to', 'Node', numbers)),
    el('button', { 'aria-haspopup': 'dialog' }, 'Move'),
  );
}
