/** Growth, the days until each limit, and the nodes that a load needs, all from measurements. */
import { ThemisError } from '../base/index.ts';
import { limits } from '../config/index.ts';
import { stateSpaceOf } from '../io/index.ts';
import type { Measurements, NodeObservation } from './observation.ts';
import { rounded, warningsOf } from './report.ts';
import { columns, kinds, sumOf, type Tally } from './tally.ts';
import { busyOf, dataBytesOf, rateOf, stepsOf, type UsageStep } from './usage.ts';

/** A load to plan for. Scans count as reads, transactions as writes. */
export interface StatedLoad {
  readonly readsPerSecond?: number | undefined;
  readonly writesPerSecond?: number | undefined;
  /** Of one copy, as `dataBytes` of the report. Default: the present data. */
  readonly dataBytes?: number | undefined;
}

export interface NodeCapacity {
  /** 0 for an embedded store. */
  readonly node: number;
  readonly dataBytes: number;
  /** The whole folder, as `du` counts it. Null until it is measured. */
  readonly folderBytes: number | null;
  /** Null while the history is too short. */
  readonly dataBytesPerDay: number | null;
  readonly diskFreeBytes: number;
  readonly diskTotalBytes: number;
  /** Share of the time in which its event loop worked, over the last tenth of the history. */
  readonly busy: number;
}

export interface CapacityLimit {
  readonly limit: 'disk_80' | 'disk_90' | 'disk_full' | 'event_loop';
  /** The node that reaches the limit first. */
  readonly node: number;
  /** 0: reached. Null: the history, which may be too short, has no trend towards it. */
  readonly days: number | null;
}

export interface CapacityPlan {
  readonly nodes: number;
  readonly limitedBy: 'replicas' | 'load' | 'disk';
  readonly nodesForLoad: number;
  readonly nodesForData: number;
  readonly readsPerSecond: number;
  readonly writesPerSecond: number;
  readonly dataBytes: number;
}

export interface CapacityReport {
  readonly historySeconds: number;
  readonly replicas: number;
  /** Of one copy, with its snapshots. */
  readonly dataBytes: number;
  readonly dataBytesPerDay: number | null;
  /** The mean over the history, the busiest step, and the trend of the mean. */
  readonly callsPerSecond: number;
  readonly peakCallsPerSecond: number;
  readonly callsPerSecondPerDay: number | null;
  readonly nodes: readonly NodeCapacity[];
  readonly limits: readonly CapacityLimit[];
  /** Event-loop time of all nodes together for one call; null without enough such calls. */
  readonly cost: { readonly readMs: number | null; readonly writeMs: number | null };
  /** Null without a stated load. */
  readonly plan: CapacityPlan | null;
  readonly notes: readonly string[];
}

const dayMs = 86_400_000;
/** Queues grow steeply above this share of an event loop's time. */
const busyMax = 0.7;
const diskLimits = { disk_80: 0.8, disk_90: 0.9, disk_full: 1 } as const;
/** The least history for a trend, and the least number of calls for a cost. */
const trendMsMin = 120_000;
const costCallsMin = 1_000;

type TrendPoint = readonly [ageMs: number, value: number];

/** Throws THEMIS_UNAVAILABLE for a stated load whose cost has not been measured. */
export function capacityReport(
  observed: Measurements,
  stepMs: number,
  load: StatedLoad,
): CapacityReport {
  const { answers } = observed;
  const steps = stepsOf(answers, stepMs);
  const nodes = answers.map((answer) => nodeCapacity(answer, steps));
  const { replicas, copies } = copiesOf(observed);
  const held = sumOf([...copies.values()]);
  const rates = steps.map((step): TrendPoint => {
    const { reads, writes } = loadOf(step);
    return [step.ageMs, reads + writes];
  });
  const growth = trendPerDay(sizesOfCopy(steps, copies));
  const historyMs = steps[0]?.ageMs ?? 0;
  const measured = {
    historySeconds: Math.round(historyMs / 1000),
    replicas,
    dataBytes: Math.round(sumOf(nodes.map(({ dataBytes }) => dataBytes)) / (held || replicas)),
    dataBytesPerDay: growth === null ? null : Math.round(growth),
    callsPerSecond: rounded(meanOf(rates)),
    peakCallsPerSecond: rounded(Math.max(0, ...rates.map(([, rate]) => rate))),
    callsPerSecondPerDay: trendPerDay(rates),
    nodes,
    limits: limitsOf(nodes, steps),
    cost: costOf(steps),
  };
  const notes = warningsOf(observed).map(({ message }) => message);
  if (held === 0)
    notes.push('No node that answers has replicas, so the size of the data is unknown.');
  if (historyMs < trendMsMin) notes.push('Trends need two minutes of history.');
  else if (historyMs < dayMs) notes.push('Trends rest on less than a day of history.');
  const isStated = Object.values(load).some((value) => value !== undefined);
  return { ...measured, plan: isStated ? planOf(measured, load, notes) : null, notes };
}

/** The replicas of a shard, and the copies of the data at each node that answered. */
function copiesOf({ answers, silent }: Measurements) {
  const all = answers.map(({ durability }) => durability);
  // Nodes that do not report their copies include the metadata shard in their count of replicas.
  const told = all.filter(({ copies }) => copies !== undefined);
  const replicas = Math.max(1, ...(told.length > 0 ? told : all).map(({ voters }) => voters));
  const untold = replicas - sumOf(told.map(({ copies = 0 }) => copies));
  const average = Math.max(0, untold) / (answers.length - told.length + silent.length);
  const copies = new Map(
    answers.map(({ node, durability }) => [node, durability.copies ?? average]),
  );
  return { replicas, copies };
}

/**
 * The size of one copy at each step, from the nodes that measured that step. It does not change
 * when replicas move, or when a node's history begins later or has a gap.
 */
function sizesOfCopy(
  steps: readonly UsageStep[],
  present: ReadonlyMap<number, number>,
): TrendPoint[] {
  return steps.flatMap(({ ageMs, nodes }): TrendPoint[] => {
    let [bytes, copies] = [0, 0];
    for (const [node, tally] of nodes) {
      const [own, samples] = [dataBytesOf(tally), tally.get(columns.copiesSamples)];
      if (own === null) continue;
      bytes += own;
      copies += samples > 0 ? tally.get(columns.copies) / samples : (present.get(node) ?? 0);
    }
    return copies > 0 ? [[ageMs, bytes / copies]] : [];
  });
}

/** The calls and the busy milliseconds of all nodes, a second. */
function loadOf({ nodes }: UsageStep) {
  const rate = (column: number): number => rateOf(nodes.values(), column);
  return {
    reads: rate(kinds.read) + rate(kinds.scan),
    writes: rate(kinds.write) + rate(kinds.transaction),
    busy: rate(columns.busyMs),
  };
}

function pointsOf(
  steps: readonly UsageStep[],
  node: number,
  read: (tally: Tally) => number | null,
): TrendPoint[] {
  return steps.flatMap(({ ageMs, nodes }) => {
    const tally = nodes.get(node);
    const value = tally === undefined || tally.get(columns.elapsedMs) === 0 ? null : read(tally);
    return value === null ? [] : [[ageMs, value] as const];
  });
}

function meanOf(points: readonly TrendPoint[]): number {
  return points.length === 0 ? 0 : sumOf(points.map(([, value]) => value)) / points.length;
}

/** The slope of the least-squares line through points, which come oldest first. */
function trendPerDay(points: readonly TrendPoint[]): number | null {
  if ((points[0]?.[0] ?? 0) - (points.at(-1)?.[0] ?? 0) < trendMsMin) return null;
  const [meanMs, mean] = [sumOf(points.map(([ageMs]) => ageMs)) / points.length, meanOf(points)];
  const covariance = sumOf(points.map(([ageMs, value]) => (meanMs - ageMs) * (value - mean)));
  return rounded((covariance / sumOf(points.map(([ageMs]) => (meanMs - ageMs) ** 2))) * dayMs);
}

function nodeCapacity(answer: NodeObservation, steps: readonly UsageStep[]): NodeCapacity {
  const { node, disk, dataBytes } = answer;
  const sizes = pointsOf(steps, node, dataBytesOf);
  const busy = pointsOf(steps, node, busyOf);
  const growth = trendPerDay(sizes);
  return {
    node,
    dataBytes: dataBytes ?? sizes.at(-1)?.[1] ?? 0,
    folderBytes: answer.folderBytes ?? null,
    dataBytesPerDay: growth === null ? null : Math.round(growth),
    diskFreeBytes: disk?.freeBytes ?? 0,
    diskTotalBytes: disk?.totalBytes ?? 0,
    busy: rounded(meanOf(busy.slice(-Math.ceil(busy.length / 10)))),
  };
}

function limitsOf(nodes: readonly NodeCapacity[], steps: readonly UsageStep[]): CapacityLimit[] {
  const daysUntil = (room: number, perDay: number | null): number | null => {
    if (room <= 0) return 0;
    return perDay === null || perDay <= 0 ? null : rounded(room / perDay);
  };
  const first = (limit: CapacityLimit['limit'], daysOf: (node: NodeCapacity) => number | null) => {
    const all = nodes.map((one): CapacityLimit => ({ limit, node: one.node, days: daysOf(one) }));
    return all
      .sort((a, b) => (a.days ?? Number.MAX_VALUE) - (b.days ?? Number.MAX_VALUE))
      .slice(0, 1);
  };
  const ofDisks = Object.entries(diskLimits).flatMap(([limit, share]) => {
    return first(limit as keyof typeof diskLimits, (one) => {
      if (one.diskTotalBytes === 0) return null;
      const { diskTotalBytes: totalBytes, diskFreeBytes: freeBytes } = one;
      // Writes are refused before the last byte is taken.
      const left = share < 1 ? (1 - share) * totalBytes : stateSpaceOf({ totalBytes });
      return daysUntil(freeBytes - left, one.dataBytesPerDay);
    });
  });
  const ofLoop = first('event_loop', ({ node, busy }) => {
    return daysUntil(busyMax - busy, trendPerDay(pointsOf(steps, node, busyOf)));
  });
  return [...ofDisks, ...ofLoop];
}

/**
 * Fits busy time = reads * readMs + writes * writeMs by least squares. Busy steps decide the fit,
 * as they should: batching makes calls cheaper under load. A steady mix cannot separate the two
 * costs, so both then get the mean.
 */
function costOf(steps: readonly UsageStep[]): CapacityReport['cost'] {
  const rows = steps.map(loadOf);
  type Term = keyof (typeof rows)[number];
  const dot = (a: Term, b: Term): number => sumOf(rows.map((row) => row[a] * row[b]));
  const [rr, rw, ww] = [dot('reads', 'reads'), dot('reads', 'writes'), dot('writes', 'writes')];
  const [rb, wb] = [dot('reads', 'busy'), dot('writes', 'busy')];
  const determinant = rr * ww - rw * rw;
  const apart = [(rb * ww - wb * rw) / determinant, (wb * rr - rb * rw) / determinant] as const;
  const isApart = determinant > 0.05 * rr * ww && apart.every((ms) => ms > 0);
  const mean = (rb + wb) / (rr + 2 * rw + ww);
  const tallies = steps.flatMap(({ nodes }) => [...nodes.values()]);
  const costIf = (ms: number, ...counted: number[]): number | null => {
    const calls = sumOf(tallies.flatMap((tally) => counted.map((kind) => tally.get(kind))));
    return calls < costCallsMin ? null : rounded(isApart ? ms : mean);
  };
  return {
    readMs: costIf(apart[0], kinds.read, kinds.scan),
    writeMs: costIf(apart[1], kinds.write, kinds.transaction),
  };
}

/** Adds its caveats to `notes`. */
function planOf(
  measured: Omit<CapacityReport, 'plan' | 'notes'>,
  load: StatedLoad,
  notes: string[],
): CapacityPlan {
  const { cost, replicas, nodes: all, peakCallsPerSecond } = measured;
  const { readsPerSecond = 0, writesPerSecond = 0, dataBytes = measured.dataBytes } = load;
  const busyMs =
    busyMsOf('reads', readsPerSecond, cost.readMs, notes) +
    busyMsOf('writes', writesPerSecond, cost.writeMs, notes);
  const nodesForLoad = Math.ceil(busyMs / 1000 / busyMax);
  const disks = all.map(({ diskTotalBytes }) => diskTotalBytes).filter((bytes) => bytes > 0);
  const nodesForData = Math.ceil(
    (dataBytes * replicas) / (Math.min(...disks) * diskLimits.disk_80),
  );
  const nodes = Math.max(replicas, nodesForLoad, nodesForData);
  if (readsPerSecond + writesPerSecond > 10 * peakCallsPerSecond) {
    notes.push('The load is over ten times the measured peak; calls cost less under load.');
  }
  if (nodes > limits.nodeNumberMax) {
    notes.push(`A cluster has at most ${limits.nodeNumberMax} nodes; plan for larger machines.`);
  }
  const other = nodesForLoad >= nodesForData ? 'load' : 'disk';
  const limitedBy = nodes === replicas ? 'replicas' : other;
  return {
    nodes,
    limitedBy,
    nodesForLoad,
    nodesForData,
    readsPerSecond,
    writesPerSecond,
    dataBytes,
  };
}

function busyMsOf(
  calls: string,
  perSecond: number,
  costMs: number | null,
  notes: readonly string[],
): number {
  if (perSecond === 0) return 0;
  if (costMs !== null) return perSecond * costMs;
  const message = `The cost of ${calls} is unknown: the history has fewer than ${costCallsMin}.`;
  throw new ThemisError(
    'THEMIS_UNAVAILABLE',
    [message, 'Run a sample of the load first.', ...notes].join(' '),
  );
}
