/** A report of the objectives for people. */

import { countText, plural } from '../../../runtime/base/index.ts';
import { boundsMs, type SloReport } from '../../../runtime/slo/index.ts';
import { renderTable } from '../text/table.ts';
import { printable } from '../text/text-width.ts';
import { durationText, spanText } from '../text/units-text.ts';

/** Maximum alerts listed; an outage of 64 shards raises 128. */
const alertsShownMax = 12;

export function sloText(report: SloReport): string {
  const { timestamp, nodes, alert_count: alerts, active_alerts, warnings } = report;
  const time = new Date(timestamp).toISOString().slice(0, 19).replace('T', ' ');
  const window = `${spanText(report.window_duration_seconds)} until ${time} UTC`;
  const at =
    nodes.length === 0 ? '' : ` at ${nodes.length === 1 ? 'node' : 'nodes'} ${nodes.join(', ')}`;
  const others = alerts > alertsShownMax ? [`and ${alerts - alertsShownMax} more`] : [];
  const lines = [
    ...[...active_alerts.slice(0, alertsShownMax), ...others].map((alert) => `  ${alert}`),
    ...warnings.map(({ message }) => `warning: ${printable(Buffer.from(message))}`),
  ];
  const verdict = alerts === 0 ? 'All objectives are met.' : `${plural(alerts, 'alert')}:`;
  const calls = `${plural(report.calls, 'call')}, ${countText(report.failed_calls)} failed`;
  return [
    [verdict, ...lines].join('\n'),
    `${window}; ${spanText(report.observed_seconds)} observed${at}; ${calls}.`,
    renderTable(['OBJECTIVE', 'ACTUAL', 'TARGET', 'BUDGET LEFT', 'MET'], objectiveRows(report)),
    renderTable(['BURN RATE', '5 MIN', '30 MIN', '1 H', '6 H', '3 D', 'ALERT'], burnRows(report)),
    renderTable(['SHARD', 'AVAILABILITY', 'BUDGET LEFT', 'MEAN LAG'], shardRows(report)),
  ]
    .map((part) => part.trimEnd())
    .join('\n\n');
}

/** Rounded down, so that a miss never reads as 100 %. */
function percent(share: number, digits: number): string {
  return `${Math.floor(share * 10 ** (digits + 2) + 1e-6) / 10 ** digits} %`;
}

function budgetText(left: number): string {
  return left < -1 ? `${countText(1 - left)}x spent` : percent(left, 0);
}

function objectiveRows(report: SloReport): string[][] {
  const { availability, target, durability_slo: durability, election_slo: election } = report;
  const row = (name: string, actual: string, wanted: string, met: boolean, budget?: number) => {
    return [
      name,
      actual,
      wanted,
      budget === undefined ? '-' : budgetText(budget),
      met ? 'yes' : 'NO',
    ];
  };
  const pair = (p50: number, p99: number) => `${durationText(p50)} / ${durationText(p99)}`;
  const [lag] = report.consistency_slos.toSorted((a, b) => {
    return b.avg_replication_lag_ms - a.avg_replication_lag_ms;
  });
  const rows = [
    row(
      'availability',
      percent(availability, 4),
      percent(target, 6),
      availability >= target,
      report.error_budget,
    ),
    ...report.latency_slos.map((one) => {
      const untimed = one.calls === 0 ? 'no calls' : 'none timed';
      const actual = one.p99_ms === 0 ? untimed : pair(one.p50_ms, one.p99_ms);
      const wanted = pair(one.target_p50_ms, one.target_p99_ms);
      return row(`${one.query_type} p50 / p99`, actual, wanted, one.met, one.error_budget);
    }),
    row(
      'durability',
      `${plural(durability.replicas, 'replica')}, ${durability.damaged_shards > 0 ? 'keys' : durability.lost_values} lost`,
      `${plural(durability.min_replicas, 'replica')}, 0 lost`,
      durability.met,
    ),
  ];
  if (lag !== undefined) {
    const [actual, wanted] = [
      durationText(lag.avg_replication_lag_ms),
      durationText(lag.target_lag_ms),
    ];
    rows.push(row('replication lag', actual, wanted, lag.met));
  }
  const { elections, max_ms, target_ms, met } = election;
  const time = `up to ${durationText(max_ms)}${max_ms === boundsMs.at(-1) ? ' or more' : ''}`;
  const longest = elections === 0 ? 'none' : `${elections}, ${time}`;
  return [...rows, row('elections', longest, durationText(target_ms), met)];
}

function burnRows({ burn_rates: all }: SloReport): string[][] {
  return [...new Set(all.map(({ slo }) => slo))].map((slo) => {
    const rules = all.filter((rule) => rule.slo === slo);
    const rates = ['5m', '30m', '1h', '6h', '3d'].map((window) => {
      const long = rules.find(({ long_window }) => long_window === window)?.long_rate;
      const short = rules.find(({ short_window }) => short_window === window)?.short_rate;
      return `${Number((long ?? short ?? 0).toFixed(1))}x`;
    });
    return [
      slo.replace('_', ' of '),
      ...rates,
      rules.find(({ firing }) => firing)?.severity ?? '-',
    ];
  });
}

function shardRows({ availability_slos, consistency_slos }: SloReport): string[][] {
  return availability_slos.map(({ shard_id, availability, error_budget }) => {
    const lagMs = consistency_slos.find((one) => one.shard_id === shard_id)?.avg_replication_lag_ms;
    const lag = lagMs === undefined ? '-' : durationText(lagMs);
    return [shard_id, percent(availability, 4), budgetText(error_budget), lag];
  });
}
