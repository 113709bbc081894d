/** Objectives: error budgets, burn rates, and each shard's part in them. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { SloReport } from '../../../../runtime/slo/index.ts';
import { counted } from '../../phrases.ts';
import { useView } from '../parts/api.ts';
import {
  badge,
  choice,
  el,
  figures,
  loaded,
  type Markup,
  meter,
  panel,
  table,
} from '../parts/elements.ts';
import { amount, duration, percent, shardName } from '../parts/format.ts';

const windows = Object.entries({
  Configured: '',
  '1 h': '3600',
  '7 d': '604800',
  '30 d': '2592000',
});

interface BudgetRow {
  readonly name: string;
  /** The objective's name, as in the burn rates. */
  readonly slo: string;
  readonly calls: number;
  readonly measured: string;
  readonly target: string;
  readonly budget: number;
  readonly met: boolean;
}

export function budgetsOf(report: SloReport): BudgetRow[] {
  const { availability, target, calls } = report;
  const latencies = report.latency_slos.map((one) => ({
    name: `${one.query_type.replace(/^./, (letter) => letter.toUpperCase())} latency`,
    slo: `latency_${one.query_type}`,
    calls: one.calls,
    measured: one.calls === 0 ? '–' : `${duration(one.p50_ms)} / ${duration(one.p99_ms)}`,
    target: `${duration(one.target_p50_ms)} / ${duration(one.target_p99_ms)}`,
    budget: one.error_budget,
    met: one.met,
  }));
  const own = { name: 'Availability', slo: 'availability', calls, budget: report.error_budget };
  const texts = { measured: percent(availability, 3), target: percent(target, 4) };
  return [{ ...own, ...texts, met: availability >= target }, ...latencies];
}

/** The budget is 1 while untouched, and falls below 0 when the objective is missed. */
export function budgetMeter(budget: number): VNode {
  if (budget <= 0) return el('span.spent', meter(0, 'spent'));
  return meter(budget, percent(budget), budget > 0.1 ? 'good' : 'warn');
}

function metBadge({ met }: { readonly met: boolean }): VNode {
  return met ? badge('good', 'met') : badge('bad', 'missed');
}

export function ObjectivesView(): VNode {
  const [windowSeconds, setWindow] = useState('');
  const view = useView('objectives', 5_000, windowSeconds === '' ? {} : { windowSeconds });
  const report = view.value;
  return el(
    'div.stack',
    report && [headline(report), alertList(report)],
    panel(
      'Error budgets',
      choice('Window', windows, windowSeconds, setWindow),
      loaded(view, budgets),
    ),
    report && [burnRates(report), ofShards(report)],
  );
}

function headline(report: SloReport): VNode {
  const { durability_slo: durability, election_slo: elections, alert_count: alerts } = report;
  const tone = (isGood: boolean) => (isGood ? 'plain' : 'bad');
  const window = duration(report.window_duration_seconds * 1000);
  return figures([
    [
      'Availability',
      percent(report.availability, 3),
      'of the time, over all shards',
      tone(report.availability >= report.target),
    ],
    ['Failed calls', amount(report.failed_calls), `of ${amount(report.calls)}`],
    ['Alerts', amount(alerts), alerts === 0 ? 'none is active' : 'active', tone(alerts === 0)],
    [
      'Durability',
      durability.met ? 'met' : 'missed',
      `${lossText(durability)}; ${durability.replicas} of ${durability.min_replicas} replicas`,
      tone(durability.met),
    ],
    [
      'Longest election',
      elections.elections === 0 ? '–' : duration(elections.max_ms),
      `of ${amount(elections.elections)}; target ${duration(elections.target_ms)}`,
      tone(elections.met),
    ],
    ['Observed', duration(report.observed_seconds * 1000), `of a window of ${window}`],
  ]);
}

function lossText({ lost_values, damaged_shards }: SloReport['durability_slo']): string {
  const losses = [
    damaged_shards > 0 && `keys of ${counted(damaged_shards, 'shard')}`,
    lost_values > 0 && counted(lost_values, 'large value'),
  ];
  return `${losses.filter(Boolean).join(' and ') || 'nothing'} lost`;
}

function alertList({ active_alerts: alerts }: SloReport): Markup {
  const items = alerts.map((alert) => el('li', alert));
  return items.length > 0 && panel('Active alerts', null, el('ul.alerts', items));
}

function budgets(report: SloReport): Markup {
  return [
    report.warnings.map(({ message }) => el('p.notice.warn', message)),
    table('Error budgets', budgetsOf(report), [
      ['Objective', ({ name }) => el('strong', name)],
      ['State', metBadge, 'wide'],
      ['Calls', ({ calls }) => amount(calls), 'number'],
      ['Measured (p50 / p99)', ({ measured }) => measured, 'number'],
      ['Target', ({ target }) => el('span.muted', target), 'number'],
      ['Budget left', ({ budget }) => budgetMeter(budget)],
    ]),
  ];
}

function burnRates(report: SloReport): VNode {
  const rules = report.burn_rates.filter(({ slo }) => slo === 'availability');
  const columns = rules.map(({ severity, threshold, long_window, short_window }) => {
    const cell = ({ slo }: BudgetRow): Markup => {
      const rate = report.burn_rates.find((one) => one.slo === slo && one.severity === severity);
      const text = `${amount(rate?.long_rate)} / ${amount(rate?.short_rate)}`;
      return rate?.firing
        ? badge(severity === 'critical' ? 'bad' : 'warn', `${text}, firing`)
        : text;
    };
    return [`${long_window} / ${short_window} > ${threshold}`, cell, 'number'] as const;
  });
  return panel(
    'Burn rates',
    'At 1, a budget lasts exactly its window',
    table('Burn rates', budgetsOf(report), [['Objective', ({ name }) => name], ...columns]),
  );
}

function ofShards({ availability_slos: shards, consistency_slos: lags }: SloReport): Markup {
  const lag = ({ shard_id }: { shard_id: string }): Markup => {
    const own = lags.find((one) => one.shard_id === shard_id);
    const text = duration(own?.avg_replication_lag_ms);
    return own?.met === false ? badge('bad', `${text}, missed`) : text;
  };
  if (lags.length === 0) return null;
  return panel(
    'By shard',
    `Target for lag: ${duration(lags[0]?.target_lag_ms)}`,
    table('Objectives by shard', shards, [
      ['Shard', ({ shard_id }) => shardName(shard_id)],
      ['State', metBadge],
      ['Availability', ({ availability }) => percent(availability, 3), 'number'],
      ['Mean lag', lag, 'number'],
    ]),
  );
}
