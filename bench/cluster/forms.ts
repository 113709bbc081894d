/** The same load through `connect()`, and on a store in the client's process. */
import path from 'node:path';
import {
  inFolder,
  rowsOf,
  runInTurns,
  type Sample,
  type SuiteResult,
  timingOf,
} from '../harness/index.ts';
import { ycsbValueBytes } from '../kv/index.ts';
import { type ClusterOptions, majority } from './options.ts';
import { type Place, placeOf } from './processes.ts';
import { runInChild } from './run-in-child.ts';
import { startNodes } from './themis-members.ts';

const oneNodeValueBytes = 100;
const ycsbInFlight = 64;

export function measureOne(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const [inFlight, valueBytes] = [options.oneNodeInFlight, oneNodeValueBytes];
  return measure(options, result, [1], { inFlight, bytes: valueBytes }, (place, name) => {
    return runInChild({ ...timingOf(options), ...place, call: 'put', inFlight, valueBytes }, name);
  });
}

export function measureYcsb(options: ClusterOptions, result: SuiteResult): Promise<void> {
  const size = { inFlight: ycsbInFlight, keys: options.keys };
  return measure(options, result, [3, 1], { ...size, bytes: ycsbValueBytes }, (place, ycsb) => {
    return runInChild({ ...timingOf(options), ...place, ...size, ycsb }, ycsb);
  });
}

async function measure(
  options: ClusterOptions,
  { rows }: SuiteResult,
  nodeCounts: readonly (1 | 3)[],
  parameters: Readonly<Record<string, number>>,
  run: (place: Place, workload: string) => Promise<Sample>,
): Promise<void> {
  const clusters = [];
  try {
    for (const count of nodeCounts) {
      const name = count === 1 ? 'one node' : 'three nodes';
      options.progress(`cluster: starts ${name}`);
      clusters.push({ name, ...(await startNodes(path.join(options.folder, name), count, {})) });
    }
    for (const workload of options.workloads) {
      options.progress(`cluster: ${workload}`);
      const embedded = (folder: string) => run({ at: { folder }, servers: [] }, workload);
      const contestants = [
        ...clusters.map((one) => ({ name: one.name, run: () => run(placeOf(one), workload) })),
        { name: 'embedded', run: () => inFolder(options.folder, embedded) },
      ];
      const samples = await runInTurns(contestants, options);
      const durability = (name: string) => (name === 'three nodes' ? majority : 'sync');
      rows.push(...rowsOf({ workload, parameters, samples, durability }));
    }
  } finally {
    await Promise.all(clusters.map((one) => one.close()));
  }
}
