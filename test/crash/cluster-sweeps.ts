/** Lives of clusters in real processes, many and at random; see cluster-lives.ts. */
import { rmSync } from 'node:fs';
import { MiB, messageOf } from '../../src/runtime/base/index.ts';
import { type RandomStream, seededRandom } from '../../src/runtime/io/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { mustBeLinearizable } from '../tools/checker/verdicts.ts';
import { type Life, type Misfortune, runCluster } from './cluster-lives.ts';
import { type SweepResult, type SweepSize, Tally } from './engine-sweeps.ts';
import { damageNames } from './folder-damage.ts';

export const clusterOptions = {
  replicas: 3,
  shards: 2,
  segmentBytes: MiB,
  computeThreads: 1,
  deviceThreads: 1,
} as const;

const misfortunes: readonly Misfortune[] = [...damageNames, 'nothing', 'every node', 'two nodes'];
const kills: readonly Life['kill'][] = ['writing', 'writing', 'after a sleep', 'opening'];
/** Lives of one cluster. */
const livesOfOne = 10;

/** A cluster after another; a life for every ten `operations`. */
export async function sweepClusterLives(size: SweepSize): Promise<SweepResult> {
  const tally = new Tally(size);
  for (let run = 0; run * livesOfOne * 10 < size.operations; run++) {
    const seed = size.seed + run;
    const random = seededRandom(seed).stream('lives');
    const lives = Array.from({ length: livesOfOne }, (_, at) => lifeOf(random, at));
    const parent = temporaryFolder();
    const told: string[] = [];
    try {
      const options = clusterOptions;
      const tell = (what: string): number => told.push(what);
      const operations = await runCluster({ seed, parent, options, lives, clients: 6, tell });
      mustBeLinearizable(operations);
    } catch (error) {
      const where = `--seed ${seed} --operations 1\n  ${told.join('\n  ')}`;
      throw new RangeError(`${where}\n  ${messageOf(error)}`, { cause: error });
    } finally {
      rmSync(parent, { recursive: true, force: true });
    }
    for (const { before } of lives) tally.count(before);
  }
  return tally.result();
}

export function lifeOf(random: RandomStream, at: number): Life {
  const before = misfortunes[random.below(misfortunes.length)] ?? 'nothing';
  if (at === 0) return { before: 'nothing', kill: 'writing' };
  return { before, kill: kills[random.below(kills.length)] ?? 'writing' };
}
