/**
 * Suite `consensus`: three replicas in one process, on one disk, against one voter; the same with a
 * follower that is down or 50 ms slow; the cost of syncing at a fixed rate; and the cost of
 * thousands of idle groups. Each measurement runs in a process of its own, in turns. Targets are
 * judged as ratios within the rounds.
 */
import {
  type Contestant,
  chosenOf,
  emptyResult,
  entryUrl,
  inFolder,
  median,
  rowsOf,
  runInTurns,
  runIsolated,
  type Sample,
  type SuiteOptions,
  type SuiteResult,
  type Timing,
} from '../harness/index.ts';
import type { IdleResult } from './idle.ts';
import type { ConsensusRun } from './run.ts';
import { settings } from './setting.ts';
import { measureSteps, type Steps } from './steps.ts';
import { judgeDurability, judgeIdle, judgePuts } from './verdicts.ts';

export interface ConsensusSuiteOptions extends SuiteOptions, Timing {
  /** Puts in flight. */
  readonly writers: readonly number[];
  readonly valueBytes: number;
  /** Puts a second of `durability`. */
  readonly perSecond: number;
  readonly idleGroups: number;
}

const synced = 'sync per group';
const workloads = { put: measurePuts, durability: measureDurability, idle: measureIdleGroups };

export async function runConsensusSuite(options: ConsensusSuiteOptions): Promise<SuiteResult> {
  const result = emptyResult();
  const names = Object.keys(workloads) as (keyof typeof workloads)[];
  for (const name of chosenOf(names, options.workloads)) await workloads[name](options, result);
  return result;
}

async function measurePuts(options: ConsensusSuiteOptions, result: SuiteResult) {
  for (const writers of options.writers) {
    options.progress(`consensus: puts, ${writers} in flight`);
    const contestants = settings.map((setting): Contestant<Sample> => {
      const request = { kind: 'put', setting, writers, ...writesOf(options) } as const;
      return { name: setting, run: () => isolated(options, request) };
    });
    const samples = await runInTurns(contestants, options);
    const parameters = { writers, bytes: options.valueBytes };
    result.rows.push(...rowsOf({ workload: 'put', parameters, samples, durability: synced }));
    result.verdicts.push(...judgePuts(writers, samples));
  }
}

async function measureDurability(options: ConsensusSuiteOptions, result: SuiteResult) {
  const { perSecond, valueBytes } = options;
  options.progress(`consensus: one voter, ${perSecond} puts a second, synced and not`);
  const steps: Steps[] = [];
  const contestants = (['sync', 'buffered'] as const).map((durability): Contestant<Sample> => {
    const request = { kind: 'pace', durability, perSecond, ...writesOf(options) } as const;
    return {
      name: durability,
      run: async () => {
        if (durability === 'sync') steps.push(await measureSteps(options.folder));
        return isolated(options, request);
      },
    };
  });
  const samples = await runInTurns(contestants, options);
  const parameters = { rate: perSecond, bytes: valueBytes };
  const durability = (name: string) => (name === 'sync' ? synced : 'synced every 100 ms');
  result.rows.push(...rowsOf({ workload: 'durability', parameters, samples, durability }));
  result.verdicts.push(...judgeDurability(samples, steps));
}

async function measureIdleGroups(options: ConsensusSuiteOptions, result: SuiteResult) {
  const { idleGroups, durationMs } = options;
  options.progress(`consensus: ${idleGroups} idle groups on each of three nodes`);
  const contestants = [1, idleGroups].map((groups): Contestant<IdleResult> => {
    const request = { kind: 'idle', groups, durationMs } as const;
    return { name: String(groups), run: () => isolated(options, request) };
  });
  const results = await runInTurns(contestants, options);
  const of = (groups: number, pick: (result: IdleResult) => number): number =>
    median((results.get(String(groups)) ?? []).map(pick));
  result.verdicts.push(judgeIdle(idleGroups, of));
}

function writesOf({ warmupMs, durationMs, valueBytes, seed }: ConsensusSuiteOptions) {
  return { warmupMs, durationMs, valueBytes, seed };
}

type WithoutFolder<Run> = Run extends ConsensusRun ? Omit<Run, 'folder'> : never;

/** In a process and a folder of its own. */
function isolated<T>(options: ConsensusSuiteOptions, run: WithoutFolder<ConsensusRun>): Promise<T> {
  const entry = entryUrl('../consensus/child.ts');
  return inFolder(options.folder, (folder) => {
    return runIsolated<T>({ entry, request: { ...run, folder }, name: `consensus ${run.kind}` });
  });
}
