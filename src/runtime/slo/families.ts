/** The metrics of a monitor: calls, probes, disk, objectives. */
import { familyOf, gaugeOf, type MetricFamily, type MetricSeries } from '../telemetry/index.ts';
import type { DiskGauge } from './disk-gauge.ts';
import type { SloMonitor } from './monitor.ts';
import { sloOf } from './questions.ts';
import { exhaustedBudget, type SloReport, slowShareMax } from './report.ts';
import { boundsMs, callKinds, columns, kinds, shardAt, shardColumns, sumOf } from './tally.ts';

/** Prometheus gets the bounds that begin with 1, 2 or 5, from 10 microseconds on. */
const shownBounds = [...boundsMs.keys()].filter((at) => at >= 6 && at % 2 === 0);
const shownSeconds = shownBounds.map((at) => Number(((boundsMs[at] ?? 0) / 1000).toPrecision(1)));

export async function monitorFamilies(monitor: SloMonitor): Promise<MetricFamily[]> {
  const { disk, probes } = monitor;
  await disk?.measure();
  const report = await sloOf(monitor);
  return [
    ...diskFamilies(disk),
    familyOf('themis_probes_total', 'Probes of shards: a write and a read.', [
      [{ result: 'success' }, probes.success],
      [{ result: 'failure' }, probes.failure],
    ]),
    ...callFamilies(monitor),
    ...objectiveFamilies(report),
  ];
}

export function diskFamilies(disk: DiskGauge | null): MetricFamily[] {
  return [
    gaugeOf('themis_disk_free_bytes', 'Free space for the data folder.', disk?.space?.freeBytes),
    gaugeOf('themis_disk_total_bytes', 'Size of its file system.', disk?.space?.totalBytes),
    gaugeOf('themis_data_bytes', 'Disk usage of the folder without its log.', disk?.dataBytes),
    gaugeOf('themis_folder_bytes', 'Disk usage of the whole folder.', disk?.folderBytes),
  ];
}

function callFamilies({ calls }: SloMonitor): MetricFamily[] {
  const total = calls.total();
  const series = callKinds.map((kind): MetricSeries => {
    const all = total.histogram(kinds[kind]);
    const counts = [...shownBounds, all.length].map((last, at) => {
      return sumOf(all.slice((shownBounds[at - 1] ?? -1) + 1, last + 1));
    });
    return {
      labels: { kind },
      value: calls.sumMs(kinds[kind]) / 1000,
      bounds: shownSeconds,
      counts,
    };
  });
  const help = 'Time of calls that succeeded; estimated from samples under load.';
  return [
    familyOf(
      'themis_calls_total',
      'Calls of users, by kind.',
      callKinds.map((kind) => [{ kind }, total.get(kinds[kind])]),
    ),
    familyOf('themis_call_failures_total', 'Calls that failed by a fault of the store.', [
      [{}, total.get(columns.failedCalls)],
    ]),
    { name: 'themis_call_duration_seconds', help, kind: 'histogram', series },
    familyOf(
      'themis_shard_calls_total',
      'Calls that the replicas of a shard served here.',
      total.shardsWith(shardColumns.calls).map((shard) => {
        return [{ shard_id: `${shard}` }, total.get(shardAt(shard) + shardColumns.calls)];
      }),
    ),
  ];
}

function objectiveFamilies(report: SloReport): MetricFamily[] {
  const { availability, error_budget: budget } = report;
  const budgeted = [
    { slo: 'availability', sli: availability, budget, met: availability >= report.target },
    ...report.latency_slos.map(({ query_type, error_budget, met }) => {
      const sli = 1 - (1 - error_budget) * slowShareMax;
      return { slo: `latency_${query_type}`, sli, budget: error_budget, met };
    }),
  ];
  const all = [
    ...budgeted,
    { slo: 'durability', met: report.durability_slo.met },
    { slo: 'replication_lag', met: report.consistency_slos.every(({ met }) => met) },
    { slo: 'leader_election', met: report.election_slo.met },
  ];
  const rates = new Map<string, readonly [{ slo: string; window: string }, number]>();
  for (const { slo, long_window, long_rate, short_window, short_rate } of report.burn_rates) {
    rates.set(slo + short_window, [{ slo, window: short_window }, short_rate]);
    rates.set(slo + long_window, [{ slo, window: long_window }, long_rate]);
  }
  const isCompliant = Number(budget > exhaustedBudget);
  return [
    gaugeOf('themisdb_slo_availability', 'Availability over the window.', availability),
    gaugeOf('themisdb_slo_error_budget', 'Share of its error budget that is left.', budget),
    gaugeOf('themisdb_slo_compliance', '1 while over a tenth of the budget is left.', isCompliant),
    familyOf(
      'themis_slo_current_sli',
      'Share of the time, or of the calls, that was good over the window.',
      budgeted.map(({ slo, sli }) => [{ slo }, sli]),
    ),
    familyOf(
      'themis_slo_error_budget_remaining',
      'Share of the error budget that is left; negative when it is overspent.',
      budgeted.map(({ slo, budget: left }) => [{ slo }, left]),
    ),
    familyOf('themis_slo_burn_rate', 'Errors as a multiple of those allowed.', [...rates.values()]),
    familyOf(
      'themis_slo_met',
      '1 while the objective is met.',
      all.map(({ slo, met }) => [{ slo }, Number(met)]),
    ),
  ];
}
