/** Judges observations by their objectives: indicators, error budgets, burn rates and alerts. */
import { must } from '../base/index.ts';
import { limits, type Objectives } from '../config/index.ts';
import type { Measurements, NodeObservation, SloQuestion, SloWarning } from './observation.ts';
import {
  type CallKind,
  callKinds,
  columns,
  kinds,
  quantileMs,
  shardAt,
  shardColumns,
  shareAbove,
  Tally,
  tallyOfNodes,
} from './tally.ts';

const burnWindows = { '5m': 300, '30m': 1_800, '1h': 3_600, '6h': 21_600, '3d': 259_200 } as const;
export type BurnWindow = keyof typeof burnWindows;

/** A rule fires while both windows burn faster than its threshold; the short one ends it soon. */
const burnRules = [
  { severity: 'critical', threshold: 14.4, long_window: '1h', short_window: '5m' },
  { severity: 'warning', threshold: 6, long_window: '6h', short_window: '30m' },
  { severity: 'info', threshold: 1, long_window: '3d', short_window: '6h' },
] as const;

/** A budget with no more than this left counts as exhausted. */
export const exhaustedBudget = 0.1;
/** Calls that may be slower than the target of the 99th percentile. */
export const slowShareMax = 0.01;

export interface AvailabilitySlo {
  readonly shard_id: string;
  readonly availability: number;
  /** 1 when untouched, 0 when spent; negative when overspent. */
  readonly error_budget: number;
  readonly target: number;
  readonly met: boolean;
}

export interface LatencySlo {
  readonly query_type: CallKind;
  readonly calls: number;
  /** 0 without calls. */
  readonly p50_ms: number;
  readonly p99_ms: number;
  readonly target_p50_ms: number;
  readonly target_p99_ms: number;
  readonly error_budget: number;
  readonly met: boolean;
}

export interface ConsistencySlo {
  readonly shard_id: string;
  readonly avg_replication_lag_ms: number;
  readonly target_lag_ms: number;
  readonly met: boolean;
}

export interface BurnRate {
  readonly slo: 'availability' | `latency_${CallKind}`;
  readonly severity: 'critical' | 'warning' | 'info';
  readonly threshold: number;
  readonly long_window: BurnWindow;
  readonly short_window: BurnWindow;
  readonly long_rate: number;
  readonly short_rate: number;
  readonly firing: boolean;
}

export interface SloReport {
  /** Milliseconds since 1970. */
  readonly timestamp: number;
  readonly window_duration_seconds: number;
  /** The part of the window for which there are measurements. */
  readonly observed_seconds: number;
  /** Nodes whose measurements are included; empty for an embedded store. */
  readonly nodes: readonly number[];
  /** Over all shards. */
  readonly availability: number;
  readonly error_budget: number;
  readonly target: number;
  readonly calls: number;
  readonly failed_calls: number;
  readonly availability_slos: readonly AvailabilitySlo[];
  readonly latency_slos: readonly LatencySlo[];
  readonly consistency_slos: readonly ConsistencySlo[];
  readonly durability_slo: {
    readonly lost_values: number;
    /** Shards with damaged keys that no copy can restore. The number of such keys is unknown. */
    readonly damaged_shards: number;
    readonly replicas: number;
    readonly min_replicas: number;
    readonly met: boolean;
  };
  readonly election_slo: {
    readonly elections: number;
    readonly max_ms: number;
    readonly target_ms: number;
    readonly met: boolean;
  };
  readonly burn_rates: readonly BurnRate[];
  readonly active_alerts: readonly string[];
  readonly alert_count: number;
  readonly warnings: readonly SloWarning[];
}

/** `windowSeconds`: 0 for that of the objectives. */
export function reportQuestion(windowSeconds: number): SloQuestion {
  return { sums: [windowSeconds, ...Object.values(burnWindows)], slotSeconds: 0 };
}

/** Takes the answers to `reportQuestion`. The objectives are those of the first node. */
export function sloReport(observed: Measurements, windowSeconds: number): SloReport {
  const { answers } = observed;
  const { objectives, wallMs } = must(answers[0], 'a node has answered');
  const ofNodes = answers.map(({ sums }) => Tally.of(sums[0] ?? []));
  const tally = sumAt(answers, 0);
  const target = objectives.availability;
  const judged = {
    timestamp: Math.round(wallMs),
    window_duration_seconds: windowSeconds || objectives.windowSeconds,
    observed_seconds: Math.round(Math.max(0, ...ofNodes.map(observedMsOf)) / 1000),
    nodes: answers.map(({ node }) => node).filter((node) => node !== 0),
    availability: 1 - downShare(tally),
    error_budget: 1 - downShare(tally) / (1 - target),
    target,
    calls: Math.round(tally.calls),
    failed_calls: Math.round(tally.get(columns.failedCalls)),
    availability_slos: availabilities(tally, target),
    latency_slos: callKinds.map((kind) => latency(tally, kind, objectives)),
    consistency_slos: lags(tally, objectives.replicationLagMs),
    durability_slo: durability(answers, objectives),
    election_slo: elections(ofNodes, objectives.electionMs),
    burn_rates: burnRates(answers, objectives),
  };
  const alerts = alertsOf(judged);
  const warnings = warningsOf(observed);
  return { ...judged, active_alerts: alerts, alert_count: alerts.length, warnings };
}

function sumAt(answers: readonly NodeObservation[], at: number): Tally {
  return tallyOfNodes(answers.map(({ sums }) => Tally.of(sums[at] ?? [])));
}

export function downShare(tally: Tally): number {
  const observedMs = tally.ofShards(shardColumns.observedMs);
  return observedMs === 0 ? 0 : Math.min(1, tally.ofShards(shardColumns.downMs) / observedMs);
}

function observedMsOf(tally: Tally): number {
  const shards = tally.shardsWith(shardColumns.observedMs);
  return Math.max(0, ...shards.map((shard) => tally.get(shardAt(shard) + shardColumns.observedMs)));
}

function availabilities(tally: Tally, target: number): AvailabilitySlo[] {
  return tally.shardsWith(shardColumns.observedMs).map((shard) => {
    const at = shardAt(shard);
    const down = tally.get(at + shardColumns.downMs) / tally.get(at + shardColumns.observedMs);
    const [availability, error_budget] = [1 - down, 1 - down / (1 - target)];
    return {
      shard_id: `${shard}`,
      availability,
      error_budget,
      target,
      met: availability >= target,
    };
  });
}

function latency(tally: Tally, kind: CallKind, objectives: Objectives): LatencySlo {
  const counts = tally.histogram(kinds[kind]);
  const [p50, p99] = [quantileMs(counts, 0.5) ?? 0, quantileMs(counts, 0.99) ?? 0];
  const [target_p50_ms, target_p99_ms] = [objectives[`${kind}P50Ms`], objectives[`${kind}P99Ms`]];
  return {
    query_type: kind,
    calls: Math.round(tally.get(kinds[kind])),
    p50_ms: rounded(p50),
    p99_ms: rounded(p99),
    target_p50_ms,
    target_p99_ms,
    error_budget: 1 - shareAbove(counts, target_p99_ms) / slowShareMax,
    met: p50 <= target_p50_ms && p99 <= target_p99_ms,
  };
}

function lags(tally: Tally, target_lag_ms: number): ConsistencySlo[] {
  return tally.shardsWith(shardColumns.lagSamples).map((shard) => {
    const at = shardAt(shard);
    const ms = tally.get(at + shardColumns.lagMs) / tally.get(at + shardColumns.lagSamples);
    const met = ms <= target_lag_ms;
    return { shard_id: `${shard}`, avg_replication_lag_ms: rounded(ms), target_lag_ms, met };
  });
}

function durability(
  answers: readonly NodeObservation[],
  { minReplicas }: Objectives,
): SloReport['durability_slo'] {
  const all = answers.map((answer) => answer.durability);
  const lost_values = Math.max(...all.map(({ lostValues }) => lostValues));
  const damaged_shards = Math.max(...all.map(({ damagedShards = 0 }) => damagedShards));
  const known = all.flatMap((one) => one.replicas ?? []);
  const replicas = known.length === 0 ? 0 : Math.min(...known);
  const usual = all.map(({ voters, wanted = limits.replicasDefault }) => Math.min(voters, wanted));
  const wanted = minReplicas ?? Math.max(...usual);
  const min_replicas = known.length === 0 ? 0 : wanted;
  return {
    lost_values,
    damaged_shards,
    replicas,
    min_replicas,
    met: lost_values + damaged_shards === 0 && replicas >= min_replicas,
  };
}

/** Every replica sees an election, so the counts of nodes are not added. */
function elections(ofNodes: readonly Tally[], target_ms: number): SloReport['election_slo'] {
  const count = Math.max(...ofNodes.map((tally) => tally.get(kinds.election)));
  const longest = ofNodes.map((tally) => quantileMs(tally.histogram(kinds.election), 1) ?? 0);
  const max_ms = rounded(Math.max(...longest));
  return { elections: Math.round(count), max_ms, target_ms, met: max_ms <= target_ms };
}

function burnRates(answers: readonly NodeObservation[], objectives: Objectives): BurnRate[] {
  const tallies = new Map(
    Object.keys(burnWindows).map((name, at) => [name, sumAt(answers, at + 1)]),
  );
  const judge = (slo: BurnRate['slo'], rateOf: (tally: Tally) => number): BurnRate[] => {
    const rateIn = (name: BurnWindow) => rounded(rateOf(must(tallies.get(name), 'it was asked')));
    return burnRules.map((rule) => {
      const [long_rate, short_rate] = [rateIn(rule.long_window), rateIn(rule.short_window)];
      const firing = long_rate > rule.threshold && short_rate > rule.threshold;
      return { slo, ...rule, long_rate, short_rate, firing };
    });
  };
  const slowRate = (kind: CallKind) => (tally: Tally) => {
    return shareAbove(tally.histogram(kinds[kind]), objectives[`${kind}P99Ms`]) / slowShareMax;
  };
  return [
    ...judge('availability', (tally) => downShare(tally) / (1 - objectives.availability)),
    ...callKinds.flatMap((kind) => judge(`latency_${kind}`, slowRate(kind))),
  ];
}

function alertsOf(report: Omit<SloReport, 'active_alerts' | 'alert_count' | 'warnings'>): string[] {
  const alerts: string[] = [];
  const violated = (name: string, actual: number, target: number): void => {
    alerts.push(`SLO VIOLATION: ${name} (actual: ${rounded(actual)}, target: ${target})`);
  };
  for (const { shard_id, availability, error_budget, target, met } of report.availability_slos) {
    if (!met) violated(`availability:${shard_id}`, availability, target);
    if (error_budget <= exhaustedBudget)
      alerts.push(`Error budget exhausted for shard ${shard_id}`);
  }
  for (const { query_type: kind, p50_ms, p99_ms, ...targets } of report.latency_slos) {
    const { target_p50_ms, target_p99_ms } = targets;
    if (p50_ms > target_p50_ms) violated(`latency_p50:${kind}`, p50_ms, target_p50_ms);
    if (p99_ms > target_p99_ms) violated(`latency_p99:${kind}`, p99_ms, target_p99_ms);
  }
  for (const { shard_id, avg_replication_lag_ms, target_lag_ms, met } of report.consistency_slos) {
    if (!met) violated(`replication_lag:${shard_id}`, avg_replication_lag_ms, target_lag_ms);
  }
  const { lost_values, damaged_shards, replicas, min_replicas } = report.durability_slo;
  if (lost_values > 0) violated('data_loss', lost_values, 0);
  if (damaged_shards > 0) violated('damaged_shards', damaged_shards, 0);
  if (replicas < min_replicas) violated('min_replicas', replicas, min_replicas);
  const { max_ms, target_ms, met } = report.election_slo;
  if (!met) violated('leader_election_time', max_ms, target_ms);
  const firing = report.burn_rates.filter((rate) => rate.firing);
  for (const [at, { slo, severity, long_window, long_rate, threshold }] of firing.entries()) {
    // Only the most severe rule of an objective.
    if (firing[at - 1]?.slo === slo) continue;
    const rate = `${long_rate.toFixed(1)}x over ${long_window}, threshold: ${threshold}x`;
    alerts.push(`BURN RATE ${severity}: ${slo} (${rate})`);
  }
  return alerts;
}

export function warningsOf({ answers, silent }: Measurements): SloWarning[] {
  const [first] = answers;
  const warnings = answers.flatMap(({ node, warnings: own, objectives }) => {
    const isOther = JSON.stringify(objectives) !== JSON.stringify(first?.objectives);
    const message = `Its objectives differ from those of node ${first?.node}, which are used here.`;
    const all = isOther ? [...own, { code: 'THEMIS_CONFIG_INVALID', message } as const] : own;
    return all.map((warning) => ({ ...warning, node }));
  });
  return [...silent, ...warnings].map(({ node, code, message }) => {
    return { code, message: node === 0 ? message : `Node ${node}: ${message}` };
  });
}

/** Six significant digits. */
export function rounded(value: number): number {
  return Number(value.toPrecision(6));
}
