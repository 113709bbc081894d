/**
 * Suite `overview`, the default: compares Themis with its alternatives. Durable writes, reads and
 * scans of `kv`, in short windows, against every installed peer. classic-level is always installed,
 * since Themis depends on it.
 */
import type { SuiteResult } from './harness/index.ts';
import { type KvSuiteOptions, loadPeer, packagesOf, runKvSuite } from './kv/index.ts';

const workloads = ['fillsync', 'readrandom', 'seekrandom'] as const;
/** A measurement starts a process, opens a store and closes it beside its window. */
const startMs = 1000;

export async function runOverview(options: KvSuiteOptions): Promise<SuiteResult> {
  const load = options.load ?? loadPeer;
  const found = await Promise.all(
    options.contestants.map(async (name) => ({
      name,
      isThere: (await load(name)).kind === 'loaded',
    })),
  );
  const contestants = found.filter(({ isThere }) => isThere).map(({ name }) => name);
  const missing = packagesOf(found.filter(({ isThere }) => !isThere).map(({ name }) => name));
  const writers = options.writers ?? [1, 64];
  // Only writes are measured with each size of values.
  const points = writers.length * (workloads.length - 1 + options.valueBytes.length);
  const windowMs = options.warmupMs + options.durationMs;
  const totalMs = points * options.rounds * contestants.length * (windowMs + startMs);
  options.progress(`Comparing ${contestants.join(', ')}; takes about ${timeText(totalMs)}.`);
  // Printed before the run, so that users can restart it with more peers.
  if (missing.length > 0) options.progress(`To add others: npm install ${missing.join(' ')}`);
  let point = 0;
  const progress = (line: string): void => {
    point++;
    options.progress(`${point} of ${points}: ${line.replace(/^kv: /, '')}`);
  };
  return runKvSuite({ ...options, contestants, writers, workloads, progress });
}

function timeText(ms: number): string {
  const seconds = Math.ceil(ms / 10_000) * 10;
  return seconds < 100 ? `${seconds} seconds` : `${Math.round(seconds / 60)} minutes`;
}
