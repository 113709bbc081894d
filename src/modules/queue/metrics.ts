/** The metrics of queues: their depth from the store, and the runs of this process. */
import { familyOf, type MetricFamily } from '../../runtime/telemetry/index.ts';
import { jobStatuses } from './inspect.ts';
import type { QueueStats } from './types.ts';

const runLabels = ['succeeded', 'failed', 'timed_out', 'released'] as const;
export type ExecutionLabel = (typeof runLabels)[number];

/** Seconds. */
const bounds = [0.005, 0.025, 0.1, 0.25, 1, 2.5, 10, 30, 120, 600, 3_600];

export class ExecutionMeter {
  readonly series = runLabels.map((outcome) => {
    return { outcome, seconds: 0, counts: new Array<number>(bounds.length + 1).fill(0) };
  });

  count(outcome: ExecutionLabel, ms: number): void {
    const seconds = ms / 1_000;
    const bucket = bounds.findLastIndex((bound) => bound < seconds) + 1;
    for (const one of this.series) {
      if (one.outcome !== outcome) continue;
      one.seconds += seconds;
      one.counts[bucket] = (one.counts[bucket] ?? 0) + 1;
    }
  }
}

export interface MeasuredQueue {
  readonly queue: string;
  readonly stats: QueueStats;
  readonly meter: ExecutionMeter;
}

export function queueFamilies(all: readonly MeasuredQueue[]): MetricFamily[] {
  const depths = all.flatMap(({ queue, stats }) => {
    return jobStatuses.map((status) => [{ queue, status }, stats[status]] as const);
  });
  const ages = all.map(({ queue, stats }) => [{ queue }, stats.longestWaitMs / 1_000] as const);
  const series = all.flatMap(({ queue, meter }) => {
    return meter.series.map(({ outcome, seconds, counts }) => {
      return { labels: { queue, outcome }, value: seconds, bounds, counts: [...counts] };
    });
  });
  const help = 'Duration of the runs in this process, by outcome.';
  return [
    familyOf('themis_queue_jobs', 'Jobs by status.', depths),
    familyOf('themis_queue_longest_wait_seconds', 'Age of the oldest job that is due.', ages),
    { name: 'themis_queue_run_seconds', help, kind: 'histogram', series },
  ];
}
