/**
 * A light client's gets beside a heavy client, each in a process of its own. Every round measures
 * the light client alone, and for each load the heavy client alone and both together.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { parseArgs } from 'node:util';
import { entryUrl, IsolatedProcess } from '../harness/index.ts';
import type { HeavyLoad, NeighbourRun, NeighbourSample } from './neighbour-child.ts';
import { startNodes } from './themis-members.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    nodes: { type: 'string', default: '3' },
    shards: { type: 'string', default: '4' },
    loads: { type: 'string', default: 'scan,getMany,batch' },
    ms: { type: 'string', default: '3000' },
  },
});
const loads = values.loads.split(',') as HeavyLoad[];

function median(numbers: readonly number[]): number {
  const middle = numbers.toSorted((a, b) => a - b)[numbers.length >> 1] ?? Number.NaN;
  return Number(middle.toFixed(2));
}

const folder = mkdtempSync(path.join(tmpdir(), 'themis-neighbours-'));
const nodes = await startNodes(folder, Number(values.nodes), { shards: Number(values.shards) });
const [light, heavy] = ['light', 'heavy'].map((name) => {
  const entry = entryUrl('../cluster/neighbour-child.ts');
  return new IsolatedProcess<NeighbourRun>({ entry, name });
}) as [IsolatedProcess<NeighbourRun>, IsolatedProcess<NeighbourRun>];
const run = (load: NeighbourRun['load'], ms = Number(values.ms)): Promise<NeighbourSample> => {
  const client = load === 'get' || load === 'warm' ? light : heavy;
  return client.ask({ nodes: nodes.addresses, load, ms });
};

try {
  await run('fill');
  await run('warm');
  const rows = [];
  for (const load of loads) {
    await Promise.all([run('get'), run(load)]);
    const rounds: Record<'alone' | 'lone' | 'beside' | 'shared', NeighbourSample>[] = [];
    for (let round = 0; round < Number(values.rounds); round++) {
      const [alone, lone] = [await run('get'), await run(load)];
      const [beside, shared] = await Promise.all([run('get'), run(load)]);
      rounds.push({ alone, lone, beside, shared });
    }
    const of = (figure: (round: (typeof rounds)[number]) => number) => median(rounds.map(figure));
    rows.push({
      load,
      'p50 alone ms': of(({ alone }) => alone.p50Ms),
      'p50 ratio (<= 2)': of(({ alone, beside }) => beside.p50Ms / alone.p50Ms),
      'p99 alone ms': of(({ alone }) => alone.p99Ms),
      'p99 ratio (<= 4)': of(({ alone, beside }) => beside.p99Ms / alone.p99Ms),
      'heavy keys/s': Math.round(of(({ lone }) => lone.keysPerSecond)),
      'its share of that beside': of(
        ({ lone, shared }) => shared.keysPerSecond / lone.keysPerSecond,
      ),
    });
  }
  console.table(rows);
} finally {
  await Promise.all([light.kill(), heavy.kill(), nodes.close()]);
  rmSync(folder, { recursive: true, force: true });
}
