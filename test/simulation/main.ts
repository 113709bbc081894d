/**
 * The simulator, behind `npm run simulate`:
 *
 *   node test/simulation/main.ts [--seed n | --seeds n [--from n]] [--profile name]
 *                                [--faults a,b,...] [--trace] [--no-shrink] [--probes]
 *
 * Exit code 0: all seeds passed. 1: one failed; it is told with the command that repeats it.
 * 2: unknown option.
 */

import { parseArgs } from 'node:util';
import { reachedProbes } from '../../src/runtime/base/index.ts';
import { holdDist } from '../runner/hold-dist.ts';
import { shrink } from './shrink.ts';
import { atTask, simulate } from './simulation.ts';
import type { SimulationOptions, SimulationResult } from './simulation-result.ts';
import { isProfile, type Profile, profiles } from './swarm.ts';

const shrinkRunsMax = 80;
const progressMs = 5_000;

interface Options {
  readonly from: number;
  readonly count: number;
  readonly profile: Profile;
  readonly faults: readonly number[] | null;
  readonly trace: boolean;
  readonly shrinks: boolean;
  /** Prints in how many seeds each code probe was reached. */
  readonly probes: boolean;
}

function readOptions(): Options {
  const { values } = parseArgs({
    options: {
      seed: { type: 'string' },
      seeds: { type: 'string', default: '1' },
      from: { type: 'string', default: '1' },
      profile: { type: 'string', default: 'swarm' },
      faults: { type: 'string' },
      trace: { type: 'boolean', default: false },
      probes: { type: 'boolean', default: false },
      'no-shrink': { type: 'boolean', default: false },
    },
  });
  const { seed, profile, faults } = values;
  const from = Number(seed ?? values.from);
  const count = seed === undefined ? Number(values.seeds) : 1;
  if (!Number.isSafeInteger(from) || !Number.isSafeInteger(count) || count < 1) {
    throw new RangeError('--seed, --seeds and --from need numbers');
  }
  if (!isProfile(profile)) throw new RangeError(`--profile is one of ${profiles.join(', ')}`);
  const wanted = faults === undefined ? null : faults.split(',').filter(Boolean).map(Number);
  return { from, count, profile, faults: wanted, ...behaviour(values) };
}

function behaviour(values: { trace: boolean; probes: boolean; 'no-shrink': boolean }) {
  return { trace: values.trace, probes: values.probes, shrinks: !values['no-shrink'] };
}

function run(options: Options): boolean {
  const { from, count, profile, faults, trace } = options;
  const shared = {
    profile,
    ...(faults === null ? {} : { faults }),
    ...(trace ? { say: (line: string) => console.log(line) } : {}),
  };
  const began = performance.now();
  let told = began;
  const total = { events: 0, operations: 0 };
  const [reached, seedsOfProbe] = [new Set<unknown>(), new Map<unknown, number>()];
  reachedProbes.subscribe((probe) => reached.add(probe));
  for (let done = 0; done < count; done++) {
    const result = simulate({ ...shared, seed: from + done });
    total.events += result.events;
    total.operations += result.operations;
    for (const probe of reached) seedsOfProbe.set(probe, 1 + (seedsOfProbe.get(probe) ?? 0));
    reached.clear();
    if (result.failure !== null) {
      tell(result, options);
      return false;
    }
    const now = performance.now();
    if (now - told < progressMs && done < count - 1) continue;
    told = now;
    const rate = Math.round((total.events / (now - began)) * 1000);
    console.log(
      `${done + 1} of ${count} seeds: ${total.events} events, ${rate}/s, ` +
        `${total.operations} operations answered, last hash ${result.hash}`,
    );
  }
  if (options.probes) console.table(Object.fromEntries(seedsOfProbe));
  return true;
}

function tell(result: SimulationResult, { profile, shrinks, faults }: Options): void {
  const { seed, failure, swarm } = result;
  console.log(`seed ${seed} failed: ${failure}`);
  console.log(JSON.stringify(swarm));
  const again = `npm run simulate -- --seed ${seed} --profile ${profile}`;
  if (!shrinks || faults !== null) {
    const same = faults === null ? '' : ` --faults ${faults.join(',')}`;
    console.log(`To repeat it: ${again}${same} --trace`);
    return;
  }
  const { needed, runs } = shrunk({ seed, profile }, result);
  console.log(`${needed.length} of ${result.faults} faults are needed (${runs} runs).`);
  console.log(`To repeat it: ${again} --faults ${needed.join(',') || ','} --trace`);
}

/** Faults without which it passes, or fails in another way. */
function shrunk(options: SimulationOptions, { failure, faults }: SimulationResult) {
  const all = Array.from({ length: faults }, (_, number) => number);
  const kind = kindOf(failure);
  return shrink(all, shrinkRunsMax, (kept) => {
    return kindOf(simulate({ ...options, faults: kept }).failure) === kind;
  });
}

function kindOf(failure: string | null): string | null {
  return failure === null ? null : (failure.replace(/^Error: /, '').split(':')[0] ?? failure);
}

holdDist();
try {
  const options = readOptions();
  process.exitCode = (await atTask(() => run(options))) ? 0 : 1;
} catch (error) {
  const isUsage = error instanceof RangeError || error instanceof TypeError;
  if (!isUsage) throw error;
  console.error(error.message);
  process.exitCode = 2;
}
