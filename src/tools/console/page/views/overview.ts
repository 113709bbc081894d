/** The first view: load, plots, nodes by zone, budgets, hot shards and the newest events. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ThemisEvent } from '../../../../runtime/base/index.ts';
import type { CapacityReport, SloReport, UsageHistory } from '../../../../runtime/slo/index.ts';
import type { ApplicationHealth, Health, NodeHealth } from '../../../../store/contract/index.ts';
import { useView } from '../parts/api.ts';
import {
  activityPanel,
  chipLegend,
  eventTones,
  nodeStanding,
  replicasOfNode,
  type ViewProps,
  zonesOf,
} from '../parts/cluster-parts.ts';
import {
  badge,
  choice,
  el,
  empty,
  figures,
  type HeadlineFigure,
  link,
  loaded,
  type Markup,
  meter,
  panel,
  table,
} from '../parts/elements.ts';
import { amount, byteSize, duration, moment, percent, shardName } from '../parts/format.ts';
import { Plot, type PlotProps, spans } from '../parts/plot.ts';
import { budgetMeter, budgetsOf } from './objectives.ts';

const rowsShown = 5;

const plots: readonly Pick<PlotProps, 'title' | 'unit' | 'lines'>[] = [
  {
    title: 'Rate',
    unit: 'calls/s',
    lines: [
      { label: 'reads', color: 'blue', value: (at) => at.readsPerSecond + at.scansPerSecond },
      { label: 'writes', color: 'teal', value: (at) => at.writesPerSecond },
      { label: 'transactions', color: 'violet', value: (at) => at.transactionsPerSecond },
    ],
  },
  {
    title: 'Latency',
    unit: 'ms',
    lines: [
      { label: 'p50', color: 'blue', value: ({ p50Ms }) => p50Ms },
      { label: 'p99', color: 'violet', value: ({ p99Ms }) => p99Ms },
    ],
  },
  {
    title: 'Errors',
    unit: 'calls/s',
    lines: [{ label: 'failed', color: 'red', value: (at) => at.failuresPerSecond }],
  },
];

export function OverviewView({ health }: ViewProps): VNode {
  const [seconds, setSeconds] = useState(300);
  const recent = useView('usage', 2_500, { seconds: '300' });
  const objectives = useView('objectives', 5_000);
  const events = useView('events', 2_500);
  const capacity = useView('capacity', 30_000);
  const isReplicated = health.nodes.length > 0;
  return el(
    'div.stack',
    // These figures have no timestamp, so stale values must not be shown.
    headline(
      recent.failure ? null : recent.value,
      objectives.failure ? null : objectives.value,
      onDisk(capacity.failure ? null : capacity.value, health),
    ),
    activityPanel(health.activities),
    panel(
      'Load',
      [
        el('span.mark', 'event'),
        el('span.outage', 'outage'),
        choice('Span', spans, seconds, setSeconds),
      ],
      seconds === 300
        ? loaded(recent, (history) => plotRow(history, events.value ?? []))
        : h(LongPlots, { seconds, events: events.value ?? [] }),
    ),
    isReplicated && panel('Nodes', [chipLegend(), link('nodes', 'Manage')], zones(health)),
    health.applications && applicationPanel(health.applications),
    el(
      'div.columns',
      panel('Budget left', link('objectives', 'Objectives'), loaded(objectives, budgets)),
      isReplicated && panel('Hot shards', link('shards', 'All shards'), loaded(recent, hotShards)),
      panel('Events', link('events', 'All events'), loaded(events, newestEvents)),
    ),
    health.caveats.map((caveat) => el('p.notice.quiet', caveat)),
  );
}

function applicationPanel(applications: readonly ApplicationHealth[]): VNode {
  const rows = table('Applications', applications, [
    ['Sublevel', ({ sublevel }) => sublevel, 'wide'],
    ['On disks', ({ bytes }) => byteSize(bytes), 'number'],
    ['Calls', ({ calls }) => amount(calls), 'number'],
    ['Puts', ({ isRefused }) => (isRefused ? 'refused' : 'ok')],
  ]);
  return panel('Applications', [], rows);
}

/** Null if a node that answers has not measured its folder. */
function bytesOnDisk({ nodes }: CapacityReport): number | null {
  const sizes = nodes.flatMap(({ folderBytes }) => folderBytes ?? []);
  return sizes.length < nodes.length ? null : sizes.reduce((sum, size) => sum + size, 0);
}

function onDisk(capacity: CapacityReport | null, { nodes }: Health): HeadlineFigure {
  // An embedded store measures all its replicas as node 0.
  const measured = capacity?.nodes.filter(({ node }) => node !== 0).length ?? 0;
  const isPart = measured > 0 && measured < nodes.length;
  const note = isPart
    ? `on ${measured} of ${nodes.length} nodes only`
    : 'with logs and all replicas';
  return ['Data on disk', byteSize(capacity && bytesOnDisk(capacity)), note];
}

function headline(
  history: UsageHistory | null,
  report: SloReport | null,
  disk: HeadlineFigure,
): VNode {
  const now = history?.points.at(-1);
  const calls =
    now &&
    now.readsPerSecond + now.writesPerSecond + now.scansPerSecond + now.transactionsPerSecond;
  const window = report ? duration(report.window_duration_seconds * 1000) : '–';
  const isMissed = report !== null && report.availability < report.target;
  return figures([
    ['Calls per second', amount(calls), `${amount(now?.failuresPerSecond)} failed`],
    ['Latency, p99', duration(now?.p99Ms), `median ${duration(now?.p50Ms)}`],
    [
      `Availability, ${window}`,
      percent(report?.availability, 3),
      `target ${percent(report?.target, 4)}`,
      isMissed ? 'bad' : 'plain',
    ],
    ['Event loop', percent(now?.busy), 'of the busiest process'],
    disk,
  ]);
}

function LongPlots({
  seconds,
  events,
}: {
  seconds: number;
  events: readonly ThemisEvent[];
}): VNode {
  const usage = useView('usage', 5_000, { seconds: `${seconds}` });
  return el(
    'div',
    loaded(usage, (history) => plotRow(history, events)),
  );
}

function plotRow(history: UsageHistory, all: readonly ThemisEvent[]): Markup {
  if (history.points.length === 0) return empty('The first measurements are being taken.');
  const events = all.filter(({ level }) => level !== 'debug');
  return el(
    'div.plots',
    plots.map((plot) => h(Plot, { ...plot, history, events })),
  );
}

function zones(health: Health): VNode {
  const card = (node: NodeHealth): VNode => {
    const [tone, text] = nodeStanding(node);
    return el(
      `div.node.${tone}`,
      el('p', el('strong', `Node ${node.node}`), el('code', node.address), badge(tone, text)),
      el('div.held', 'Shards', replicasOfNode(health, node.node)),
    );
  };
  return el(
    'div.zones',
    zonesOf(health).map(([name, nodes]) =>
      el('div', el('h3', name), el('div.nodes', nodes.map(card))),
    ),
  );
}

function budgets(report: SloReport): VNode {
  const rows = budgetsOf(report).map(({ name, budget }) => el('li', name, budgetMeter(budget)));
  return el('ul.bars', rows);
}

function hotShards({ shards }: UsageHistory): VNode {
  const hottest = shards.filter(({ shard }) => shard !== 0).slice(0, rowsShown);
  const most = hottest[0]?.callsPerSecond ?? 0;
  if (most === 0) return empty('No calls in the last minute.');
  const rows = hottest.map(({ shard, callsPerSecond }) => {
    return el('li', shardName(shard), meter(callsPerSecond / most, `${amount(callsPerSecond)}/s`));
  });
  return el('ul.bars', rows);
}

function newestEvents(events: readonly ThemisEvent[]): VNode {
  if (events.length === 0) return empty('No events yet.');
  const rows = events.slice(-rowsShown).map(({ timeMs, level, message }) => {
    const text = el(`span.${eventTones[level]}`, { title: message }, message);
    return el('li', el('time', moment(timeMs)), text);
  });
  return el('ul.brief', rows.reverse());
}
