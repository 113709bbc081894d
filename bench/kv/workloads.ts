/** The registry of workloads, and the groups that options may name. */
import { ThemisError } from '../../src/runtime/base/index.ts';
import { fill } from './fill.ts';
import { pacingWorkloads } from './pacing.ts';
import { readWorkloads } from './reads.ts';
import type { Workload } from './workload.ts';
import { transfer, writeWorkloads } from './writes.ts';
import { ycsbWorkloads } from './ycsb.ts';

const all: readonly Workload[] = [
  ...writeWorkloads,
  fill,
  transfer,
  ...readWorkloads,
  ...pacingWorkloads,
  ...ycsbWorkloads,
];

export const workloadNames: readonly string[] = all.map((workload) => workload.name);

/** The default workloads: those that the performance claims of Themis refer to. */
const promised: readonly string[] = [
  'fillsync',
  'fill',
  'getsync',
  'readrandom',
  'multireadrandom',
  'seekrandom',
  'loopfull',
  'loophalf',
];

const groups: Readonly<Record<string, readonly string[]>> = {
  default: promised,
  all: workloadNames,
  ycsb: ycsbWorkloads.map((workload) => workload.name),
  db_bench: [...writeWorkloads, ...readWorkloads].map((workload) => workload.name),
  /** With more keys than memory holds. */
  large: ['readrandom', 'readzipfian', 'readwhilewriting'],
  loop: pacingWorkloads.map((workload) => workload.name),
};

/** The workload of that name; THEMIS_USAGE when there is none. */
export function workloadNamed(name: string): Workload {
  const found = all.find((workload) => workload.name === name);
  if (found !== undefined) return found;
  const known = [...Object.keys(groups), ...workloadNames].join(', ');
  throw new ThemisError('THEMIS_USAGE', `No workload is called ${name}; choose among ${known}`);
}

/** Names and groups to workloads, in the order given, each once. */
export function workloadsOf(names: readonly string[]): Workload[] {
  const wanted = names.length === 0 ? ['default'] : names;
  const flat = new Set(wanted.flatMap((name) => groups[name] ?? [name]));
  return [...flat].map(workloadNamed);
}
