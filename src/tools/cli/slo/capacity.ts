/** themis capacity: growth, limits, and a plan for a stated load. */

import { countText, plural } from '../../../runtime/base/index.ts';
import { type CapacityReport, capacityOf } from '../../../runtime/slo/index.ts';
import type { Answer, CliContext } from '../common/command.ts';
import { type Pair, renderPairs, renderTable } from '../text/table.ts';
import { printable } from '../text/text-width.ts';
import { bytesText, durationText, spanText } from '../text/units-text.ts';
import { withObserved } from './observed.ts';

const limitNames = {
  disk_80: 'disk 80 % full',
  disk_90: 'disk 90 % full',
  disk_full: 'disk full',
  event_loop: 'event loop 70 % busy',
} as const;

export async function run(context: CliContext): Promise<Answer> {
  const { settings, terminal } = context;
  const load = {
    readsPerSecond: settings.number('reads') ?? undefined,
    writesPerSecond: settings.number('writes') ?? undefined,
    dataBytes: settings.number('data') ?? undefined,
  };
  const report = await withObserved(
    context,
    (nodes) => capacityOf(nodes, load),
    (store) => store.capacity(load),
  );
  const hasTrends = report.callsPerSecondPerDay !== null;
  const limitRows = report.limits.map((limit) => limitRow(limit, hasTrends));
  const parts = [
    renderPairs([...growthPairs(report), ...planPairs(report)], terminal.columns),
    renderTable(['LIMIT', 'REACHED', 'FIRST AT'], limitRows),
    renderTable(['NODE', 'DATA', 'A DAY', 'DISK FREE', 'DISK', 'BUSY'], report.nodes.map(nodeRow)),
    report.notes.map((note) => `note: ${printable(Buffer.from(note))}`).join('\n'),
  ];
  const text = parts.map((part) => part.trimEnd()).join('\n\n');
  return { value: report, text: text.trimEnd() };
}

function signed(change: number, text: (amount: number) => string): string {
  return `${change < 0 ? '-' : '+'}${text(Math.abs(change))}`;
}

function growthPairs(report: CapacityReport): Pair[] {
  const { dataBytes, dataBytesPerDay, callsPerSecond, callsPerSecondPerDay, cost } = report;
  const daily = (change: number | null, text: (amount: number) => string): string => {
    return change === null ? '' : `; ${signed(change, text)} a day`;
  };
  const rate = (calls: number): string => `${countText(calls)}/s`;
  const time = (ms: number | null): string => (ms === null ? 'unknown' : durationText(ms));
  const copies = `${bytesText(dataBytes)} a copy, ${plural(report.replicas, 'copy', 'copies')}`;
  const calls = `${rate(callsPerSecond)}, peak ${rate(report.peakCallsPerSecond)}`;
  return [
    ['history', spanText(report.historySeconds)],
    ['data', copies + daily(dataBytesPerDay, bytesText)],
    ['calls', calls + daily(callsPerSecondPerDay, rate)],
    ['cost', `read ${time(cost.readMs)}, write ${time(cost.writeMs)} of event-loop time`],
  ];
}

function planPairs({ plan, replicas }: CapacityReport): Pair[] {
  if (plan === null) return [];
  const { nodes, nodesForLoad, nodesForData, readsPerSecond, writesPerSecond, dataBytes } = plan;
  const calls = `${countText(readsPerSecond)} reads/s, ${countText(writesPerSecond)} writes/s`;
  const parts = `${nodesForLoad} for the calls, ${nodesForData} for the data, ${replicas} for the copies`;
  return [
    ['load', `${calls}, ${bytesText(dataBytes)}`],
    ['needs', `${plural(nodes, 'node')}: ${parts}`],
  ];
}

function nodeName(node: number): string {
  return node === 0 ? 'this store' : `node ${node}`;
}

function limitRow(
  { limit, node, days }: CapacityReport['limits'][number],
  hasTrends: boolean,
): string[] {
  const never = hasTrends ? 'no trend towards it' : 'too little history';
  if (days === null) return [limitNames[limit], never, '-'];
  const soon = days < 1 ? 'within a day' : `in ${plural(Math.floor(days), 'day')}`;
  return [limitNames[limit], days === 0 ? 'now' : soon, nodeName(node)];
}

function nodeRow(one: CapacityReport['nodes'][number]): string[] {
  const growth = one.dataBytesPerDay === null ? '-' : signed(one.dataBytesPerDay, bytesText);
  const disk = [one.diskFreeBytes, one.diskTotalBytes].map(bytesText);
  const busy = `${Math.round(one.busy * 100)} %`;
  return [nodeName(one.node), bytesText(one.dataBytes), growth, ...disk, busy];
}
