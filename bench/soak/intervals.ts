/** The figures of a soak's intervals, and the verdicts on them. */
import { figure, median, type Verdict } from '../harness/index.ts';

export interface SoakInterval {
  /** The end of the interval. */
  readonly minute: number;
  readonly puts: number;
  readonly gets: number;
  readonly expired: number;
  readonly rssMiB: number;
  readonly diskMB: number;
  readonly putP99Ms: number;
  readonly getP99Ms: number;
  /** The longest. */
  readonly watchLagMs: number;
  readonly health: string;
  readonly findings: readonly string[];
}

/** Each figure with the growth up to which it is level; tails are noisier than sizes. */
const judged = [
  { field: 'rssMiB', title: 'memory', unit: 'MiB', growthMax: 0.1 },
  { field: 'diskMB', title: 'disk', unit: 'MB', growthMax: 0.1 },
  { field: 'putP99Ms', title: 'p99 of puts', unit: 'ms', growthMax: 0.25 },
  { field: 'getP99Ms', title: 'p99 of gets', unit: 'ms', growthMax: 0.25 },
] as const;

const summarized = [...judged.map(({ field }) => field), 'watchLagMs'] as const;
type Medians = Record<(typeof summarized)[number], number>;

export function intervalLine(interval: SoakInterval): string {
  const { minute, puts, gets, expired, watchLagMs, health, findings } = interval;
  const parts = [
    `${puts} puts, ${gets} gets, ${expired} expired`,
    ...judged.map(({ field, title, unit }) => `${title} ${figure(interval[field])} ${unit}`),
    `watch lag ${figure(watchLagMs)} ms`,
    [health, ...findings].join(': '),
  ];
  return `soak: minute ${figure(minute)}: ${parts.join(', ')}`;
}

/** The medians of the first third and of the last. */
export function thirds(intervals: readonly SoakInterval[]): [first: Medians, last: Medians] {
  const count = Math.max(1, Math.floor(intervals.length / 3));
  const medians = (part: readonly SoakInterval[]): Medians => {
    const entries = summarized.map((field) => [field, median(part.map((one) => one[field]))]);
    return Object.fromEntries(entries) as Medians;
  };
  return [medians(intervals.slice(0, count)), medians(intervals.slice(-count))];
}

export function judgeIntervals(intervals: readonly SoakInterval[]): Verdict[] {
  const [first, last] = thirds(intervals);
  const levels = judged.map(({ field, title, unit, growthMax }) => {
    const measured = `first third ${figure(first[field])} ${unit}, last ${figure(last[field])} ${unit}`;
    const isLevel = last[field] <= first[field] * (1 + growthMax);
    const advice = isLevel ? '' : `No: it grew by more than ${growthMax * 100} %.`;
    return verdict(`${title} is level`, measured, advice);
  });
  const unhealthy = intervals.filter(({ health }) => health !== 'healthy');
  const healthy = `${intervals.length - unhealthy.length} of ${intervals.length} intervals`;
  const findings = unhealthy.map(({ health, findings }) => [health, ...findings].join(': '));
  return [...levels, verdict('healthy', healthy, [...new Set(findings)].join(' '))];
}

function verdict(check: string, measured: string, advice: string): Verdict {
  return { grade: advice === '' ? 'PASS' : 'WARN', check, measured, advice };
}
