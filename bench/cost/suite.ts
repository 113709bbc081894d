/**
 * Suite `cost`: the footprint of a mostly idle store, against classic-level, with a verdict for
 * each limit that Themis keeps. `processes` models a test suite in which each test is its own
 * process.
 */
import fs from 'node:fs';
import path from 'node:path';
import { performance } from 'node:perf_hooks';
import { MiB } from '../../src/runtime/base/index.ts';
import {
  chosenOf,
  emptyResult,
  entryUrl,
  figure,
  inFolder,
  median,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
  type SuiteOptions,
  type SuiteResult,
  sampleOfTimes,
  type Verdict,
} from '../harness/index.ts';
import { measureDisk } from './disk.ts';
import { measureObjectives } from './objectives.ts';
import { type Cost, type CostRun, type Engine, engines } from './run.ts';
import { measureStarts } from './start.ts';

export interface CostSuiteOptions extends SuiteOptions {
  /** How many stores are opened one after the other. */
  readonly stores: number;
  /** How many are open at once. */
  readonly keptStores: number;
}

const workloads = ['create', 'reopen', 'processes', 'keep'] as const;
type Workload = (typeof workloads)[number];

export async function runCostSuite(options: CostSuiteOptions): Promise<SuiteResult> {
  const result = emptyResult();
  const costs = new Map<string, Cost[]>();
  const usual = [...workloads, 'start'] as const;
  for (const workload of chosenOf([...usual, 'slo', 'disk'], options.workloads, usual)) {
    if (workload === 'start') {
      const { rows, verdicts } = await measureStarts(options);
      result.rows.push(...rows);
      result.verdicts.push(...verdicts);
      continue;
    }
    if (workload === 'slo') {
      result.notes.push(...(await measureObjectives(options.folder)));
      continue;
    }
    if (workload === 'disk') {
      result.verdicts.push(...(await measureDisk(options.folder)));
      continue;
    }
    const stores = workload === 'keep' ? options.keptStores : options.stores;
    const contestants = engines.map((engine) => ({
      name: engine,
      run: async () => {
        options.progress(`cost: ${workload}, ${engine}`);
        const { cost, sample } = await inFolder(options.folder, (folder) =>
          measure(workload, engine, stores, folder),
        );
        costs.set(`${workload} ${engine}`, [...(costs.get(`${workload} ${engine}`) ?? []), cost]);
        return sample;
      },
    }));
    const samples = await runInTurns(contestants, { rounds: options.rounds });
    const durability = (engine: string) => (engine === 'themis' ? 'sync' : 'none');
    result.rows.push(...rowsOf({ workload, parameters: { stores }, samples, durability }));
  }
  return { ...result, verdicts: [...verdictsOn(costs, options), ...result.verdicts] };
}

async function measure(workload: Workload, engine: Engine, stores: number, folder: string) {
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
}

function runOne(request: CostRun): Promise<Cost> {
  const name = `cost ${request.kind} ${request.engine}`;
  return runIsolated({ entry: entryUrl('../cost/child.ts'), request, name });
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
    judge('the same store again: CPU', 'reopen', [10, 'ms'], ({ cpuMs }) => cpuMs / stores),
    judge('memory of an open store', 'keep', [2, 'MiB'], ({ rssMiB }) => rssMiB / keptStores),
    judge(`for ${keptStores} more stores`, 'keep', [8, 'threads'], ({ threads }) => threads ?? 0),
    judge(`${keptStores} idle stores: CPU`, 'keep', [1, 'ms/s'], ({ idleCpuMs }) => idleCpuMs),
  ].flat();
}
