/**
 * Suite `cost`: the footprint of a mostly idle store, against classic-level, with a verdict for
 * each limit that Themis keeps. `processes` models a test suite in which each test is its own
 * process.
 */
import fs from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { MiB } from '../../src/base/index.js';
import {
  entryUrl,
  figure,
  median,
  type Row,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
  sampleOfTimes,
  type Verdict,
} from '../harness/index.js';
import { type Cost, type CostRun, type Engine, engines } from './run.js';

export interface CostSuiteOptions {
  /** An existing folder; the suite removes its files afterwards. */
  readonly folder: string;
  /** Names of workloads; empty is all. */
  readonly workloads: readonly string[];
  readonly rounds: number;
  /** How many stores are opened one after the other. */
  readonly stores: number;
  /** How many are open at once. */
  readonly keptStores: number;
  readonly progress: (line: string) => void;
}

const workloads = ['create', 'reopen', 'processes', 'keep'] as const;
type Workload = (typeof workloads)[number];

export async function runCostSuite(
  options: CostSuiteOptions,
): Promise<{ readonly rows: Row[]; readonly verdicts: Verdict[] }> {
  const rows: Row[] = [];
  const costs = new Map<string, Cost[]>();
  const chosen = workloads.filter(
    (name) => options.workloads.length === 0 || options.workloads.includes(name),
  );
  for (const workload of chosen) {
    const stores = workload === 'keep' ? options.keptStores : options.stores;
    const contestants = engines.map((engine) => ({
      name: engine,
      run: async () => {
        options.progress(`cost: ${workload}, ${engine}`);
        const { cost, sample } = await measure(workload, engine, stores, options.folder);
        costs.set(`${workload} ${engine}`, [...(costs.get(`${workload} ${engine}`) ?? []), cost]);
        return sample;
      },
    }));
    const samples = await runInTurns(contestants, { rounds: options.rounds });
    const durability = (engine: string) => (engine === 'themis' ? 'sync' : 'none');
    const [subject] = engines;
    rows.push(...rowsOf({ workload, parameters: { stores }, samples, durability, subject }));
  }
  return { rows, verdicts: verdictsOn(costs, options) };
}

async function measure(workload: Workload, engine: Engine, stores: number, parent: string) {
  const folder = fs.mkdtempSync(path.join(parent, 'cost-'));
  try {
    if (workload !== 'processes') {
      const cost = await runOne({ engine, folder, kind: workload, stores });
      return { cost, sample: sampleOf(cost.wallMs, cost.cpuMs, cost.rssMiB) };
    }
    const wallMs: number[] = [];
    let cpuMs = 0;
    let cost: Cost | null = null;
    for (let i = 0; i < stores; i++) {
      const own = path.join(folder, `${i}`);
      fs.mkdirSync(own);
      const began = performance.now();
      cost = await runOne({ engine, folder: own, kind: 'create', stores: 0 });
      wallMs.push(performance.now() - began);
      cpuMs += cost.processCpuMs;
    }
    return { cost: cost as Cost, sample: sampleOf(wallMs, cpuMs, 0) };
  } finally {
    fs.rmSync(folder, { recursive: true, force: true });
  }
}

async function runOne(request: CostRun): Promise<Cost> {
  const name = `cost ${request.kind} ${request.engine}`;
  return (await runIsolated({ entry: entryUrl('../cost/child.js'), request, name })) as Cost;
}

function sampleOf(wallMs: readonly number[], cpuMs: number, rssMiB: number): Sample {
  const times = wallMs.map((ms) => ms * 1000);
  return sampleOfTimes(times, { cpuUsPerOperation: (cpuMs * 1000) / wallMs.length, rssMiB });
}

function verdictsOn(costs: ReadonlyMap<string, readonly Cost[]>, options: CostSuiteOptions) {
  const { stores, keptStores } = options;
  const judge = (
    check: string,
    workload: Workload,
    [limit, unit]: readonly [number, string],
    pick: (cost: Cost) => number,
  ): Verdict[] => {
    const [own, peer] = engines.map((engine) =>
      median((costs.get(`${workload} ${engine}`) ?? []).map(pick)),
    ) as [number, number];
    if (Number.isNaN(own)) return [];
    const measured = `${figure(own)} ${unit}; classic-level ${figure(peer)} ${unit}`;
    if (own < limit) return [{ grade: 'PASS', check, measured, advice: '' }];
    return [{ grade: 'WARN', check, measured, advice: `The limit is ${limit} ${unit}.` }];
  };
  return [
    judge('disk for one record', 'create', [1, 'MiB'], ({ diskBytes }) => diskBytes / MiB),
    judge('open, put, close: CPU', 'create', [20, 'ms'], ({ cpuMs }) => cpuMs / stores),
    judge('the same store again: CPU', 'reopen', [20, 'ms'], ({ cpuMs }) => cpuMs / stores),
    judge('memory of an open store', 'keep', [2, 'MiB'], ({ rssMiB }) => rssMiB / keptStores),
    judge(`for ${keptStores} more stores`, 'keep', [8, 'threads'], ({ threads }) => threads ?? 0),
    judge(`${keptStores} idle stores: CPU`, 'keep', [1, 'ms/s'], ({ idleCpuMs }) => idleCpuMs),
  ].flat();
}
