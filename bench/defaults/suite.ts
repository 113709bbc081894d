/** Suite `defaults`: Themis and its peers as services use them, with strings and JSON. */
import fs from 'node:fs';
import path from 'node:path';
import { must } from '../../src/runtime/base/index.ts';
import {
  emptyResult,
  entryUrl,
  figure,
  IsolatedProcess,
  inFolder,
  type Row,
  rowsOf,
  runInTurns,
  type Sample,
  type SuiteOptions,
  type SuiteResult,
  type Timing,
} from '../harness/index.ts';
import { loadPeer, type PeerModule, themisName, ycsbValueBytes } from '../kv/index.ts';
import type { DefaultsRequest } from './child.ts';
import { valueBytes } from './codecs.ts';
import { chooseWorkloads, type DefaultsWorkload, type Measurement } from './workloads.ts';

/** `warmupMs` precedes the first window of a measurement in Themis. */
export interface DefaultsSuiteOptions extends SuiteOptions, Timing {
  /** Names, `all` or `none`. */
  readonly peers: readonly string[];
  readonly cachedKeys: number;
  readonly largeKeys: number;
  readonly ycsbKeys: number;
}

interface Entrant {
  readonly module: PeerModule;
  readonly child: IsolatedProcess<DefaultsRequest>;
}

/** Shares of `warmupMs`: peers have less code for V8 to compile, and later windows have none. */
const [peerWarmup, laterWarmup] = [1 / 6, 1 / 50];

export async function runDefaultsSuite(options: DefaultsSuiteOptions): Promise<SuiteResult> {
  const result = emptyResult();
  const workloads = chooseWorkloads(options.workloads);
  const names = options.peers.flatMap((name) => {
    if (name === 'all') return workloads.flatMap(contestantsIn);
    return name === 'none' ? [] : name;
  });
  const modules: PeerModule[] = [];
  for (const name of new Set([themisName, ...names])) {
    const loaded = await loadPeer(name);
    if (loaded.kind === 'loaded') modules.push(loaded.module);
    else result.notes.push(loaded.reason);
  }
  for (const { name, version } of modules) result.versions[name] = version;
  for (const workload of workloads) {
    const own = modules.filter(({ name }) => contestantsIn(workload).includes(name));
    const run = (folder: string) => runWorkload({ ...options, folder }, workload, own);
    result.rows.push(...(await inFolder(options.folder, run)));
  }
  return result;
}

function contestantsIn({ measurements }: DefaultsWorkload): string[] {
  return measurements.flatMap(({ contestants }) => contestants);
}

async function runWorkload(
  options: DefaultsSuiteOptions,
  { name, encoding, size, measurements }: DefaultsWorkload,
  modules: readonly PeerModule[],
): Promise<Row[]> {
  const { progress, seed, cachedKeys, largeKeys, ycsbKeys } = options;
  const keys = { empty: 0, cached: cachedKeys, large: largeKeys, ycsb: ycsbKeys }[size];
  const shape = { encoding, isYcsb: size === 'ycsb', isLarge: size === 'large', keys, seed };
  const entrants = modules.map((module): Entrant => {
    const entry = entryUrl('../defaults/child.ts');
    return { module, child: new IsolatedProcess({ entry, name: `${name} of ${module.name}` }) };
  });
  try {
    progress(`defaults: ${name}, loads ${keys} keys`);
    // All at once, since loading is not measured.
    await Promise.all(
      entrants.map(({ module: { name: contestant }, child }) => {
        const folder = path.join(options.folder, contestant);
        fs.mkdirSync(folder);
        return child.ask({ kind: 'load', contestant, folder, ...shape });
      }),
    );
    await Promise.all(entrants.map(({ child }) => child.ask({ kind: 'warm' })));
    const rows: Row[] = [];
    for (const measurement of measurements) {
      const { operation, inFlight: writers } = measurement;
      const measured = rowsOf({
        workload: `${name}/${operation}`,
        parameters: { writers, bytes: shape.isYcsb ? ycsbValueBytes : valueBytes, keys },
        samples: await measureInTurns(options, measurement, entrants),
        durability: (contestant) => {
          return must(
            modules.find((one) => one.name === contestant),
            'a module',
          ).durability.sync;
        },
      });
      const rates = measured.map((row) => `${row.contestant} ${figure(row.result.perSecond)}`);
      progress(`defaults: ${name}/${operation}, ${writers} in flight: ${rates.join(', ')}`);
      rows.push(...measured);
    }
    return rows;
  } finally {
    await Promise.all(entrants.map(({ child }) => child.kill()));
  }
}

function measureInTurns(
  { rounds, warmupMs: longestMs, durationMs }: DefaultsSuiteOptions,
  { operation, inFlight: writers, contestants }: Measurement,
  entrants: readonly Entrant[],
): Promise<Map<string, Sample[]>> {
  const taking = entrants.filter(({ module }) => contestants.includes(module.name));
  const runners = taking.map(({ module: { name }, child }) => ({
    name,
    run: (round: number) => {
      const first = name.startsWith(themisName) ? 1 : peerWarmup;
      const warmupMs = longestMs * (round === 0 ? first : laterWarmup);
      return child.ask<Sample>({ kind: 'measure', operation, writers, warmupMs, durationMs });
    },
  }));
  return runInTurns(runners, { rounds });
}
