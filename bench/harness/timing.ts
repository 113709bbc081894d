/** Samples of operations that were timed one by one, or in batches where one takes nanoseconds. */
import { performance } from 'node:perf_hooks';
import type { Sample } from './report.ts';
import { Span } from './span.ts';

export interface TimedContestant {
  readonly name: string;
  /** Does the work `calls` times. */
  run(calls: number): Promise<void> | void;
  /** Before each sample, not timed. */
  begin?(): Promise<void> | void;
  /** Digest of the result, equal for contestants that computed the same. */
  hash(): string;
}

/** Batches in a sample; percentiles are of the means of batches. */
const batches = 16;

async function timed({ run }: TimedContestant, calls: number): Promise<number> {
  const start = performance.now();
  const running = run(calls);
  if (running !== undefined) await running;
  return performance.now() - start;
}

/** One sample of about `sampleMs`. The search for the batch size serves as warm-up. */
export async function sampleOf(contestant: TimedContestant, sampleMs: number): Promise<Sample> {
  await contestant.begin?.();
  let calls = 1;
  while ((await timed(contestant, calls)) < sampleMs / batches) calls *= 2;
  const us: number[] = [];
  const span = new Span();
  span.start();
  let elapsedMs = 0;
  while (elapsedMs < sampleMs) {
    const ms = await timed(contestant, calls);
    elapsedMs += ms;
    us.push((ms * 1000) / calls);
  }
  const { cpuMs, rssBytes, otherCores } = span.result();
  const operations = us.length * calls;
  return sampleOfTimes(us, {
    operations,
    elapsedMs,
    cpuUsPerOperation: (cpuMs * 1000) / operations,
    rssMiB: rssBytes / 2 ** 20,
    otherCores,
    hash: contestant.hash(),
  });
}

/** The sample of sequential operations with these durations in microseconds. */
export function sampleOfTimes(
  timesUs: readonly number[],
  known: Partial<Omit<Sample, 'perSecond'>> = {},
): Sample {
  const sorted = Float64Array.from(timesUs).sort();
  const at = (quantile: number): number =>
    sorted[Math.max(1, Math.ceil(quantile * sorted.length)) - 1] ?? Number.NaN;
  const totalUs = sorted.reduce((sum, us) => sum + us, 0);
  const { operations = sorted.length, elapsedMs = totalUs / 1000 } = known;
  return {
    ...{ p50Us: at(0.5), p90Us: at(0.9), p99Us: at(0.99), p999Us: at(0.999), maxUs: at(1) },
    ...{ cpuUsPerOperation: totalUs / operations, rssMiB: 0, otherCores: null, hash: '-' },
    ...{ eventLoop: null, intervals: [] },
    ...known,
    ...{ operations, elapsedMs, perSecond: (operations / elapsedMs) * 1000 },
  };
}

/** A sample from a rate alone: every latency is the mean. */
export function sampleOfRate(perSecond: number): Sample {
  return sampleOfTimes([1e6 / perSecond]);
}
