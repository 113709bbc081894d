/** Capacity: growth, the days until each limit, and the nodes that a stated load needs. */
import { h, type VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { CapacityReport } from '../../../../runtime/slo/index.ts';
import { counted } from '../../phrases.ts';
import { useView } from '../parts/api.ts';
import {
  badge,
  el,
  empty,
  field,
  figures,
  form,
  loaded,
  type Markup,
  meter,
  panel,
  table,
} from '../parts/elements.ts';
import { amount, byteSize, duration, percent } from '../parts/format.ts';

type MeasuredNode = CapacityReport['nodes'][number];

const limitNames = {
  disk_80: 'Disk 80 %',
  disk_90: 'Disk 90 %',
  disk_full: 'Disk full',
  event_loop: 'Event loop',
} as const;

export function diskMeter(node: MeasuredNode | undefined): Markup {
  if (node === undefined || node.diskTotalBytes === 0) return '–';
  const used = 1 - node.diskFreeBytes / node.diskTotalBytes;
  return meter(used, percent(used), used >= 0.9 ? 'bad' : used >= 0.8 ? 'warn' : 'info');
}

export function CapacityView(): VNode {
  const view = useView('capacity', 30_000);
  const [load, setLoad] = useState<Record<string, string> | null>(null);
  const number = (name: string): VNode =>
    el('input', { name, type: 'number', min: 0, step: 'any', defaultValue: '0', required: true });
  const plan = ({ reads = '', writes = '', size }: Record<string, string>): void => {
    const dataBytes = `${Math.round(Number(size) * 2 ** 30)}`;
    setLoad({ readsPerSecond: reads, writesPerSecond: writes, dataBytes });
  };
  return el(
    'div.stack',
    view.value && headline(view.value),
    panel('Growth and time until each limit', null, loaded(view, limits)),
    panel(
      'Nodes for a load',
      'From the cost of calls as measured here',
      form(
        plan,
        field('Reads per second', number('reads')),
        field('Writes per second', number('writes')),
        field('Data in GiB, one copy', number('size')),
        el('button', 'Calculate'),
      ),
      load && h(NodesNeeded, { load }),
    ),
  );
}

function headline(report: CapacityReport): VNode {
  const { dataBytesPerDay, callsPerSecondPerDay, cost } = report;
  const daily = (value: number | null, text: (value: number) => string): string =>
    value === null ? 'growth not known yet' : `${value < 0 ? '' : '+'}${text(value)} a day`;
  return figures([
    ['Data, one copy', byteSize(report.dataBytes), daily(dataBytesPerDay, byteSize)],
    ['Calls per second', amount(report.callsPerSecond), daily(callsPerSecondPerDay, amount)],
    [
      'Peak',
      amount(report.peakCallsPerSecond),
      `in ${duration(report.historySeconds * 1000)} of history`,
    ],
    ['Cost of a read', duration(cost.readMs), 'of event loops'],
    ['Cost of a write', duration(cost.writeMs), 'of event loops'],
  ]);
}

function limits(report: CapacityReport): Markup {
  const nameOf = ({ node }: { node: number }) => {
    return el('strong', node === 0 ? 'This store' : `Node ${node}`);
  };
  const left = ({ days }: CapacityReport['limits'][number]): Markup => {
    const hasTrends = report.callsPerSecondPerDay !== null;
    if (days === null)
      return el('span.muted', hasTrends ? 'no trend towards it' : 'too little history');
    if (days === 0) return badge('bad', 'reached');
    const text = duration(days * 86_400_000);
    return days < 30 ? badge('warn', text) : text;
  };
  return [
    table('Growth by node', report.nodes, [
      ['Node', nameOf],
      ['Disk used', diskMeter],
      ['Free', ({ diskFreeBytes }) => byteSize(diskFreeBytes), 'number'],
      ['On disk', ({ folderBytes }) => byteSize(folderBytes), 'number'],
      ['Without log', ({ dataBytes }) => byteSize(dataBytes), 'number'],
      ['A day', ({ dataBytesPerDay }) => byteSize(dataBytesPerDay), 'number'],
      ['Busy', ({ busy }) => percent(busy), 'number'],
    ]),
    table('Time until each limit', report.limits, [
      ['Limit', ({ limit }) => limitNames[limit]],
      ['Time left', left],
      ['First at', (one) => (one.days === null ? el('span.muted', '–') : nameOf(one))],
    ]),
    report.notes.map((note) => el('p.notice.quiet', note)),
  ];
}

function NodesNeeded({ load }: { load: Record<string, string> }): VNode {
  const reasons = { replicas: 'the number of replicas', load: 'the calls', disk: 'disk space' };
  const answer = ({ plan, notes }: CapacityReport): Markup => {
    if (plan === null) return empty(notes.join(' '));
    const nodes = el('strong', `This load needs ${counted(plan.nodes, 'node')}`);
    return el('p.notice.info', nodes, `, because of ${reasons[plan.limitedBy]}.`);
  };
  return el('div', { role: 'status' }, loaded(useView('capacity', 30_000, load), answer));
}
