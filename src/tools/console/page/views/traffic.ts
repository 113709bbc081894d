/** Why it is slow: plots by node, slow calls with their phases, and the busiest keys and clients. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type {
  BusyKey,
  NodeUsage,
  SlowCall,
  TrafficReport,
  UsageHistory,
} from '../../../../runtime/slo/index.ts';
import { useView } from '../parts/api.ts';
import type { ViewProps } from '../parts/cluster-parts.ts';
import {
  badge,
  choice,
  el,
  empty,
  loaded,
  type Markup,
  panel,
  type TableColumn,
  table,
} from '../parts/elements.ts';
import { amount, duration, moment } from '../parts/format.ts';
import { Plot, type PlotLine, spans } from '../parts/plot.ts';

type NodeFigure = Exclude<keyof NodeUsage, 'node'>;

const plots: readonly (readonly [title: string, unit: string, figure: NodeFigure])[] = [
  ['Latency, p99', 'ms', 'p99Ms'],
  ['Sync of the log', 'ms', 'syncMs'],
  ['Event loop delay', 'ms', 'loopDelayMs'],
];
const colors = ['blue', 'teal', 'violet', 'amber', 'red'];

export function TrafficView({ about }: ViewProps): VNode {
  const [seconds, setSeconds] = useState(300);
  const usage = useView('usage', 5_000, { seconds: `${seconds}` });
  const traffic = useView('traffic', 2_500);
  const keys = (report: TrafficReport) => rates('Key', report.keys, ({ key }) => key);
  const clients = (report: TrafficReport) => rates('Client', report.clients, (one) => one.client);
  return el(
    'div.stack',
    traffic.value?.warnings.map((warning) => el('p.notice.warn', warning)),
    panel(
      about.isCluster ? 'By node' : 'Delays',
      choice('Span', spans, seconds, setSeconds),
      loaded(usage, plotRow),
    ),
    panel(
      'Slow calls',
      'above the p99 of their objective',
      loaded(traffic, ({ slowCalls }) => slowTable(slowCalls, about.isCluster)),
    ),
    el(
      'div.columns',
      panel('Busiest keys', 'sampled', loaded(traffic, keys)),
      about.isCluster && panel('Busiest clients', 'sampled', loaded(traffic, clients)),
    ),
  );
}

function plotRow(history: UsageHistory): Markup {
  if (history.points.length === 0) return empty('The first measurements are being taken.');
  const all = plots.map(([title, unit, figure]) => {
    const lines = linesOf(history, figure);
    // A plot keeps the lines that it was created with.
    const key = `${title} ${lines.map(({ label }) => label)}`;
    return h(Plot, { key, title, unit, lines, history, events: [] });
  });
  return el('div.plots', all);
}

/** With more nodes than colours, those with the highest peaks. */
function linesOf({ points }: UsageHistory, figure: NodeFigure): PlotLine[] {
  const peaks = new Map<number, number>();
  for (const one of points.flatMap(({ nodes }) => nodes)) {
    peaks.set(one.node, Math.max(peaks.get(one.node) ?? 0, one[figure] ?? 0));
  }
  const highest = [...peaks].sort(([, a], [, b]) => b - a).slice(0, colors.length);
  return highest
    .sort(([a], [b]) => a - b)
    .map(([node], at) => ({
      label: node === 0 ? 'store' : `node ${node}`,
      color: colors[at] ?? 'blue',
      value: ({ nodes }) => nodes.find((one) => one.node === node)?.[figure] ?? null,
    }));
}

function slowTable(calls: readonly SlowCall[], isCluster: boolean): VNode {
  if (calls.length === 0) return empty('No slow calls since the start.');
  const phase = (title: string, name: keyof SlowCall['phases']): TableColumn<SlowCall> => {
    const cell = ({ phases }: SlowCall): Markup => {
      const isLongest = phases[name] === Math.max(...Object.values(phases));
      return el(isLongest ? 'strong' : 'span.muted', duration(phases[name]));
    };
    return [title, cell, 'number'];
  };
  const place: TableColumn<SlowCall>[] = [
    [
      'Node',
      ({ node, shard }) => [`Node ${node}`, shard !== null && el('span.under', `shard ${shard}`)],
    ],
    ['Client', ({ client }) => client ?? 'the node itself'],
  ];
  return table('Slow calls', calls, [
    ['Ended', ({ atMs }) => el('span.muted', moment(atMs))],
    ['Call', ({ kind, code }) => [kind, ' ', code !== null && badge('bad', code)]],
    ['Took', ({ tookMs }) => duration(tookMs), 'number'],
    phase('Disk', 'diskMs'),
    phase('Replicas', 'replicasMs'),
    phase('Loop', 'loopMs'),
    phase('Other', 'otherMs'),
    ...(isCluster ? place : []),
    ['Key', ({ key }) => (key === null ? '–' : el('code', key)), 'wrap'],
  ]);
}

function rates<Row extends Omit<BusyKey, 'key'>>(
  title: string,
  rows: readonly Row[],
  nameOf: (row: Row) => string,
): VNode {
  if (rows.length === 0) return empty('None stands out in the last minute.');
  return table(`Busiest ${title.toLowerCase()}s`, rows, [
    [title, (row) => el('code', nameOf(row)), 'wrap'],
    ['Reads/s', ({ readsPerSecond }) => amount(readsPerSecond), 'number'],
    ['Writes/s', ({ writesPerSecond }) => amount(writesPerSecond), 'number'],
  ]);
}
