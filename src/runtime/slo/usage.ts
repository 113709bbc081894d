/** Load, latency and data over time, for plots and for capacity planning. */
import { must } from '../base/index.ts';
import type { Measurements, NodeObservation, SloQuestion } from './observation.ts';
import { downShare, rounded } from './report.ts';
import {
  callKinds,
  columns,
  kinds,
  quantileMs,
  shardAt,
  shardColumns,
  sumOf,
  Tally,
  tallyOfNodes,
} from './tally.ts';
import { tierFor, tiers } from './windows.ts';

export interface UsagePoint {
  /** The middle of the step, in milliseconds since 1970. */
  readonly atMs: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly scansPerSecond: number;
  readonly transactionsPerSecond: number;
  readonly failuresPerSecond: number;
  /** Over all kinds of calls; null without any. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly availability: number | null;
  /** Of all nodes together. */
  readonly dataBytes: number | null;
  /** Share of the time in which the busiest event loop worked. */
  readonly busy: number;
  /** The nodes that measured this step. An embedded store is node 0. */
  readonly nodes: readonly NodeUsage[];
}

export interface NodeUsage {
  readonly node: number;
  readonly callsPerSecond: number;
  /** Null without calls. */
  readonly p99Ms: number | null;
  /** Mean time to make a batch of the log durable; null without writes. */
  readonly syncMs: number | null;
  /** Mean wait of new work for the event loop. It is measured only under load. */
  readonly loopDelayMs: number;
  /** Share of the time in which the event loop worked. */
  readonly busy: number;
}

export interface UsageHistory {
  readonly stepSeconds: number;
  /** Oldest first; steps without measurements are left out. */
  readonly points: readonly UsagePoint[];
  /** Over the last minute, the busiest first. */
  readonly shards: readonly { readonly shard: number; readonly callsPerSecond: number }[];
}

/** One step of time, with the tally of each node that has one. */
export interface UsageStep {
  readonly ageMs: number;
  readonly nodes: ReadonlyMap<number, Tally>;
}

/** Rates over a shorter time are noise. */
const elapsedMsMin = 1_000;

export function usageQuestion(seconds: number): SloQuestion {
  return { sums: [60], slotSeconds: seconds };
}

export function stepMsFor(seconds: number): number {
  return must(tiers[tierFor(seconds * 1000)], 'there is such a tier').stepMs;
}

/** Takes the answers to `usageQuestion`. */
export function usageHistory({ answers }: Measurements, seconds: number): UsageHistory {
  const { wallMs } = must(answers[0], 'a node has answered');
  const stepMs = stepMsFor(seconds);
  const recent = answers.map(({ sums }) => Tally.of(sums[0] ?? []));
  const numbers = recent.flatMap((tally) => [
    ...tally.shardsWith(shardColumns.observedMs),
    ...tally.shardsWith(shardColumns.calls),
  ]);
  const shards = [...new Set(numbers)].map((shard) => {
    return { shard, callsPerSecond: rateOf(recent, shardAt(shard) + shardColumns.calls) };
  });
  return {
    stepSeconds: stepMs / 1000,
    points: stepsOf(answers, stepMs).map((step) => pointOf(step, wallMs)),
    shards: shards.sort((a, b) => b.callsPerSecond - a.callsPerSecond || a.shard - b.shard),
  };
}

/** Lines up the slots of all nodes by their age, which needs no common clock. Oldest first. */
export function stepsOf(answers: readonly NodeObservation[], stepMs: number): UsageStep[] {
  const steps = new Map<number, { ageMs: number; nodes: Map<number, Tally> }>();
  for (const { node, slots } of answers) {
    for (const { ageMs, cells } of slots) {
      const number = Math.floor(ageMs / stepMs);
      const step = steps.getOrInsertComputed(number, () => ({ ageMs, nodes: new Map() }));
      step.nodes.getOrInsertComputed(node, () => new Tally()).include(Tally.of(cells));
    }
  }
  const isMeasured = (tally: Tally): boolean => {
    return Math.max(tally.get(columns.elapsedMs), tally.get(shardAt(0))) >= elapsedMsMin;
  };
  const measured = [...steps.values()].filter(({ nodes }) => [...nodes.values()].some(isMeasured));
  return measured.sort((a, b) => b.ageMs - a.ageMs);
}

/** The sum of the nodes' rates, a second. */
export function rateOf(tallies: Iterable<Tally>, column: number): number {
  const rates = [...tallies].map((tally) => {
    return (tally.get(column) * 1000) / Math.max(elapsedMsMin, tally.get(columns.elapsedMs));
  });
  return rounded(sumOf(rates));
}

export function busyOf(tally: Tally): number {
  return Math.min(1, rateOf([tally], columns.busyMs) / 1000);
}

export function dataBytesOf(tally: Tally): number | null {
  const samples = tally.get(columns.diskSamples);
  return samples === 0 ? null : Math.round(tally.get(columns.dataBytes) / samples);
}

export function nodeUsage(node: number, tally: Tally): NodeUsage {
  const syncs = tally.get(columns.syncs);
  return {
    node,
    callsPerSecond: rounded(sumOf(callKinds.map((kind) => rateOf([tally], kinds[kind])))),
    p99Ms: latencyMs(tally, 0.99),
    syncMs: syncs === 0 ? null : rounded(tally.get(columns.syncMs) / syncs),
    loopDelayMs: rounded(rateOf([tally], columns.delayArea) / 1000),
    busy: busyOf(tally),
  };
}

/** Over all kinds of calls. */
function latencyMs(tally: Tally, quantile: number): number | null {
  const ms = quantileMs(tally.histogram(...callKinds.map((kind) => kinds[kind])), quantile);
  return ms === null ? null : rounded(ms);
}

function pointOf({ ageMs, nodes }: UsageStep, wallMs: number): UsagePoint {
  const tallies = [...nodes.values()];
  const sum = tallyOfNodes(tallies);
  const sizes = tallies.map(dataBytesOf).filter((bytes) => bytes !== null);
  return {
    atMs: Math.round(wallMs - ageMs),
    readsPerSecond: rateOf(tallies, kinds.read),
    writesPerSecond: rateOf(tallies, kinds.write),
    scansPerSecond: rateOf(tallies, kinds.scan),
    transactionsPerSecond: rateOf(tallies, kinds.transaction),
    failuresPerSecond: rateOf(tallies, columns.failedCalls),
    p50Ms: latencyMs(sum, 0.5),
    p99Ms: latencyMs(sum, 0.99),
    availability: sum.ofShards(shardColumns.observedMs) === 0 ? null : 1 - downShare(sum),
    dataBytes: sizes.length === 0 ? null : sumOf(sizes),
    busy: Math.max(...tallies.map(busyOf)),
    nodes: [...nodes].map(([node, tally]) => nodeUsage(node, tally)),
  };
}
