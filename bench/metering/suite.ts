/**
 * Suite `metering`: the job of events.ts in one process, in four that share a folder, and through
 * three nodes. SQLite runs beside each, with and without a batcher. Each run has a new store.
 */
import { assert, messageOf, must } from '../../src/runtime/base/index.ts';
import { pidsOf, startThemis } from '../cluster/index.ts';
import {
  chosenOf,
  emptyResult,
  entryUrl,
  IsolatedProcess,
  inFolder,
  rowsOf,
  runInTurns,
  type Sample,
  type SuiteOptions,
  type SuiteResult,
  type Timing,
} from '../harness/index.ts';
import { largePlan, type UsageTotals } from './events.ts';
import { loadSqlite, type UsageLoad, type UsagePlace, type UsageRequest } from './worker.ts';

export interface MeteringSuiteOptions extends SuiteOptions, Timing {
  readonly withPeers: boolean;
  /** Over all workers. */
  readonly inFlight: readonly number[];
  /** The warm-up repeats until the workers have recorded so many events. */
  readonly warmupEvents: number;
}

interface MeteringRun extends Timing, Pick<MeteringSuiteOptions, 'warmupEvents'> {
  readonly workers: number;
  readonly inFlight: number;
}

const forms = ['plain', 'shared', 'nodes'] as const;
const [sharingWorkers, nodes, shards] = [4, 3, 4];

export async function runMeteringSuite(options: MeteringSuiteOptions): Promise<SuiteResult> {
  const chosen = chosenOf(forms, options.workloads);
  const result = emptyResult();
  const peers = options.withPeers ? await findPeers(result) : [];
  for (const form of chosen) {
    for (const inFlight of options.inFlight) {
      options.progress(`metering: ${form}, ${inFlight} in flight`);
      const workers = form === 'shared' ? Math.min(sharingWorkers, inFlight) : 1;
      const run = { ...options, workers, inFlight };
      const measureIn = (name: string, folder: string): Promise<Sample> => {
        if (name !== 'themis') {
          return measure(run, { kind: 'sqlite', folder, isGrouped: name.endsWith('-group') });
        }
        if (form === 'nodes') return measureNodes(run, folder);
        return measure(run, { kind: 'themis', folder, shared: form === 'shared' });
      };
      const contestants = ['themis', ...peers].map((name) => {
        return { name, run: () => inFolder(options.folder, (folder) => measureIn(name, folder)) };
      });
      const samples = await runInTurns(contestants, options);
      const durability = (name: string) =>
        form === 'nodes' && name === 'themis' ? 'sync of a majority' : 'sync';
      const parameters = { inFlight, workers };
      result.rows.push(
        ...rowsOf({ workload: `metering/${form}`, parameters, samples, durability }),
      );
    }
  }
  return result;
}

async function findPeers({ versions, notes }: SuiteResult): Promise<string[]> {
  try {
    versions['better-sqlite3'] = (await loadSqlite()).version;
    return ['better-sqlite3-group', 'better-sqlite3'];
  } catch (error) {
    notes.push(`better-sqlite3 skipped: ${messageOf(error)}; see bench/README.md`);
    return [];
  }
}

async function measureNodes(run: MeteringRun, folder: string): Promise<Sample> {
  const { addresses, processes, close } = await startThemis(folder, nodes, shards);
  return measure(run, { kind: 'nodes', addresses }, pidsOf(processes)).finally(close);
}

/** Throws THEMIS_ASSERTION if the stored totals differ from the accepted events. */
async function measure(
  { workers, inFlight, seed, warmupMs, warmupEvents, durationMs }: MeteringRun,
  place: UsagePlace,
  servers: readonly number[] = [],
): Promise<Sample> {
  const entry = entryUrl('../metering/child.ts');
  const all = Array.from({ length: workers }, () => {
    return new IsolatedProcess<UsageRequest>({ entry, name: `metering ${place.kind}` });
  });
  // All workers begin each window together: a worker of SQLite may wait for seconds for the lock.
  const load = (ms: number) =>
    Promise.all(
      all.map((one, at) => {
        const writers = Math.floor((inFlight + at) / workers);
        return one.ask<UsageLoad>({ kind: 'load', writers, durationMs: ms, servers });
      }),
    );
  try {
    for (const [worker, one] of all.entries()) {
      await one.ask({ kind: 'open', place, seed, worker, workers });
    }
    let events = 0;
    do events += sumOf(await load(warmupMs), ({ sample }) => sample.operations);
    while (events < warmupEvents);
    const loads = await load(durationMs);
    checkTotals(await must(all[0], 'a worker').ask<UsageTotals>({ kind: 'totals' }), loads);
    for (const one of all.toReversed()) await one.ask({ kind: 'close' }, true);
    return sampleOfAll(loads.map(({ sample }) => sample));
  } finally {
    await Promise.all(all.map((one) => one.kill()));
  }
}

function checkTotals({ events, counters }: UsageTotals, loads: readonly UsageLoad[]): void {
  const [accepted, units] = [sumOf(loads, (one) => one.accepted), sumOf(loads, (one) => one.units)];
  const { rate, quota, tenant, endpoint } = counters;
  const stored = [events, ...[rate, quota, tenant, endpoint].map((one) => one?.sum ?? 0)].join();
  const expected = [accepted, accepted, units, units, units].join();
  assert(stored === expected, `the events and counters are ${stored} instead of ${expected}`);
  const isWithin =
    Number(rate?.highest) <= largePlan.rate && Number(quota?.highest) <= largePlan.quota;
  assert(isWithin, 'no counter is above the highest limit');
}

/** Latencies are those of the slowest worker. */
function sampleOfAll(all: readonly Sample[]): Sample {
  const first = must(all[0], 'a worker');
  const served = all.filter(({ operations }) => operations > 0);
  const highest = (pick: (one: Sample) => number) => Math.max(...served.map(pick));
  const cpuUsOf = (one: Sample) =>
    one.operations > 0 ? one.cpuUsPerOperation * one.operations : 0;
  const operations = sumOf(all, (one) => one.operations);
  const elapsedMs = highest((one) => one.elapsedMs);
  const siblingCores = sumOf(all.slice(1), cpuUsOf) / 1000 / elapsedMs;
  return {
    ...first,
    ...{ operations, elapsedMs, perSecond: (operations / elapsedMs) * 1000 },
    p50Us: highest((one) => one.p50Us),
    p90Us: highest((one) => one.p90Us),
    p99Us: highest((one) => one.p99Us),
    p999Us: highest((one) => one.p999Us),
    maxUs: highest((one) => one.maxUs),
    cpuUsPerOperation: sumOf(all, cpuUsOf) / operations,
    rssMiB: sumOf(all, (one) => one.rssMiB),
    otherCores: first.otherCores === null ? null : Math.max(0, first.otherCores - siblingCores),
  };
}

function sumOf<T>(items: readonly T[], pick: (item: T) => number): number {
  return items.reduce((sum, item) => sum + pick(item), 0);
}
