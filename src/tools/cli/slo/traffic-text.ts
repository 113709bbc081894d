/** The part of `themis status` that says why a store is slow. */

import { countText } from '../../../runtime/base/index.ts';
import type { BusyKey, SlowCall, TrafficReport } from '../../../runtime/slo/index.ts';
import { renderPairs, renderTable } from '../text/table.ts';
import { durationText } from '../text/units-text.ts';

const rowsShown = 5;
/** Of a key; `-o json` has up to 128 bytes. */
const charactersShown = 48;

/** Empty for a store that has had no calls to speak of. */
export function trafficText(report: TrafficReport, columns: number): string {
  const { slowCalls, keys, clients, warnings } = report;
  if (slowCalls.length + keys.length + clients.length === 0) return '';
  const keyRows = keys.map((one) => [shortened(one.key), one] as const);
  const clientRows = clients.map((one) => [one.client, one] as const);
  const parts = [
    nodeTable(report),
    slowTable(slowCalls),
    rateTable('Busiest keys', keyRows),
    rateTable('Busiest clients', clientRows),
    renderPairs(
      warnings.map((warning) => ['warning', warning]),
      columns,
    ),
  ];
  return parts.map((part) => part && `\n${part}`).join('');
}

function nodeTable({ nodes }: TrafficReport): string {
  const time = (ms: number | null): string => (ms === null ? '-' : durationText(ms));
  const rows = nodes.map(({ node, callsPerSecond, p99Ms, syncMs, loopDelayMs, busy }) => [
    node === 0 ? 'store' : `node ${node}`,
    rateText(callsPerSecond),
    ...[p99Ms, syncMs, loopDelayMs].map(time),
    `${Math.round(busy * 100)} %`,
  ]);
  return renderTable(['Last minute', '>Calls/s', '>p99', '>Sync', '>Loop delay', '>Busy'], rows);
}

function slowTable(calls: readonly SlowCall[]): string {
  if (calls.length === 0) return '';
  const rows = calls.slice(0, rowsShown).map((call) => {
    const { atMs, kind, tookMs, phases, node, client, key, code } = call;
    const times = [tookMs, phases.diskMs, phases.replicasMs, phases.loopMs, phases.otherMs];
    const subject = [
      kind,
      key !== null && `"${shortened(key)}"`,
      node !== 0 && `at node ${node}`,
      client !== null && `from ${client}`,
      code !== null && `(${code})`,
    ];
    const at = new Date(atMs).toISOString().replace(/\.\d+Z$/, 'Z');
    return [at, ...times.map(countText), subject.filter(Boolean).join(' ')];
  });
  return renderTable(['Slow calls', '>ms', '>Disk', '>Replicas', '>Loop', '>Other', 'Call'], rows);
}

function rateTable(
  title: string,
  all: readonly (readonly [string, Omit<BusyKey, 'key'>])[],
): string {
  if (all.length === 0) return '';
  const rows = all.slice(0, rowsShown).map(([name, { readsPerSecond, writesPerSecond }]) => {
    return [name, rateText(readsPerSecond), rateText(writesPerSecond)];
  });
  return renderTable([title, '>Reads/s', '>Writes/s'], rows);
}

function rateText(perSecond: number): string {
  return perSecond > 0 && perSecond < 10 ? perSecond.toFixed(1) : countText(perSecond);
}

function shortened(key: string): string {
  const characters = [...key];
  return characters.length > charactersShown
    ? `${characters.slice(0, charactersShown).join('')}...`
    : key;
}
