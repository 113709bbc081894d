/**
 * Suite `consensus`: three replicas in one process, on one disk, against one voter; the same with a
 * follower that is down or 50 ms slow; the cost of syncing at a fixed rate; and the cost of
 * thousands of idle groups. Each measurement runs in a process of its own, in turns. Targets are
 * judged as ratios within the rounds.
 */
import fs from 'node:fs';
import path from 'node:path';
import { ThemisError } from '../../src/base/index.js';
import {
  type Contestant,
  entryUrl,
  median,
  type Row,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
  type Verdict,
} from '../harness/index.js';
import type { IdleResult } from './idle.js';
import type { ConsensusRun } from './run.js';
import { settings } from './setting.js';
import { measureSteps, type Steps } from './steps.js';
import { judgeDurability, judgeIdle, judgePuts } from './verdicts.js';

export interface ConsensusSuiteOptions {
  /** An existing folder; the suite removes its files afterwards. */
  readonly folder: string;
  /** Names of workloads; empty is all. */
  readonly workloads: readonly string[];
  readonly rounds: number;
  readonly warmupMs: number;
  readonly durationMs: number;
  /** Puts in flight. */
  readonly writers: readonly number[];
  readonly valueBytes: number;
  /** Puts a second of `durability`. */
  readonly perSecond: number;
  readonly idleGroups: number;
  readonly seed: number;
  readonly progress: (line: string) => void;
}

interface Measured {
  readonly rows: readonly Row[];
  readonly verdicts: readonly Verdict[];
}

const workloads = {
  put: measurePuts,
  durability: measureDurability,
  idle: measureIdleGroups,
} as const;

type WorkloadName = keyof typeof workloads;

export async function runConsensusSuite(options: ConsensusSuiteOptions): Promise<Measured> {
  const rows: Row[] = [];
  const verdicts: Verdict[] = [];
  for (const name of chosen(options.workloads)) {
    const measured = await workloads[name](options);
    rows.push(...measured.rows);
    verdicts.push(...measured.verdicts);
  }
  return { rows, verdicts };
}

function chosen(names: readonly string[]): WorkloadName[] {
  const all = Object.keys(workloads) as WorkloadName[];
  const unknown = names.find((name) => !(all as string[]).includes(name));
  if (unknown !== undefined) {
    const message = `No workload is called ${unknown}; choose among ${all.join(', ')}`;
    throw new ThemisError('THEMIS_USAGE', message);
  }
  return names.length === 0 ? all : all.filter((name) => names.includes(name));
}

async function measurePuts(options: ConsensusSuiteOptions): Promise<Measured> {
  const rows: Row[] = [];
  const verdicts: Verdict[] = [];
  for (const writers of options.writers) {
    options.progress(`consensus: puts, ${writers} in flight`);
    const contestants = settings.map((setting): Contestant<Sample> => {
      const request = { kind: 'put', setting, writers, ...writesOf(options) } as const;
      return { name: setting, run: () => sampleOf(options, request) };
    });
    const samples = await runInTurns(contestants, options);
    const parameters = { writers, bytes: options.valueBytes };
    const durability = () => 'sync per group';
    const subject = settings[0];
    rows.push(...rowsOf({ workload: 'put', parameters, samples, durability, subject }));
    verdicts.push(...judgePuts(writers, samples));
  }
  return { rows, verdicts };
}

async function measureDurability(options: ConsensusSuiteOptions): Promise<Measured> {
  const { perSecond, valueBytes } = options;
  options.progress(`consensus: one voter, ${perSecond} puts a second, synced and not`);
  const steps: Steps[] = [];
  const contestants = (['sync', 'buffered'] as const).map((durability): Contestant<Sample> => {
    const request = { kind: 'pace', durability, perSecond, ...writesOf(options) } as const;
    return {
      name: durability,
      run: async () => {
        if (durability === 'sync') steps.push(await measureSteps(options.folder));
        return sampleOf(options, request);
      },
    };
  });
  const samples = await runInTurns(contestants, options);
  const rows = rowsOf({
    workload: 'durability',
    parameters: { rate: perSecond, bytes: valueBytes },
    samples,
    durability: (name) => (name === 'sync' ? 'sync per group' : 'synced every 100 ms'),
    subject: 'sync',
  });
  return { rows, verdicts: judgeDurability(samples, steps) };
}

async function measureIdleGroups(options: ConsensusSuiteOptions): Promise<Measured> {
  const { idleGroups, durationMs } = options;
  options.progress(`consensus: ${idleGroups} idle groups on each of three nodes`);
  const contestants = [1, idleGroups].map((groups): Contestant<IdleResult> => {
    const request = { kind: 'idle', groups, durationMs } as const;
    return { name: String(groups), run: () => isolated(options, request) as Promise<IdleResult> };
  });
  const results = await runInTurns(contestants, options);
  const of = (groups: number, pick: (result: IdleResult) => number): number =>
    median((results.get(String(groups)) ?? []).map(pick));
  return { rows: [], verdicts: [judgeIdle(idleGroups, of)] };
}

function writesOf({ warmupMs, durationMs, valueBytes, seed }: ConsensusSuiteOptions) {
  return { warmupMs, durationMs, valueBytes, seed };
}

type WithoutFolder<Run> = Run extends ConsensusRun ? Omit<Run, 'folder'> : never;

async function sampleOf(
  options: ConsensusSuiteOptions,
  run: WithoutFolder<ConsensusRun>,
): Promise<Sample> {
  return (await isolated(options, run)) as Sample;
}

/** In a process and a folder of its own. */
async function isolated(
  options: ConsensusSuiteOptions,
  run: WithoutFolder<ConsensusRun>,
): Promise<unknown> {
  const folder = fs.mkdtempSync(path.join(options.folder, 'consensus-'));
  try {
    return await runIsolated({
      entry: entryUrl('../consensus/child.js'),
      request: { ...run, folder },
      progress: options.progress,
      name: `consensus ${run.kind}`,
    });
  } finally {
    fs.rmSync(folder, { recursive: true, force: true });
  }
}
