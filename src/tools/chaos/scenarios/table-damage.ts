/** The scenario in which no replica of a shard is whole, while every key is sound on two nodes. */
import { join } from 'node:path';
import { must } from '../../../runtime/base/index.ts';
import { readSmallFile, withFile, writeWhole } from '../../../runtime/io/index.ts';
import { founders } from '../rig/own-cluster.ts';
import { noiseText } from '../workloads/draws.ts';
import { firstShardOf } from '../workloads/first-shards.ts';
import type { ChaosScenario, Stage } from './stage.ts';

/** The braces keep the ballast in one shard. */
const prefix = 'ballast/{ballast}/';
/** Above `smallStateBytesMax`, so that snapshots share the tables, and their damage, with the state. */
const ballast = { keys: 1_500, valueBytes: 4_000, keysOfBatch: 100 };
/** Overwrites of one key, which push the ballast out of the log. */
const padding = { puts: 16, valueBytes: 800_000 };
/** Each node loses these, far more than the parity of a table restores. */
const lostKeys = 400;
/** The start of a value shows where it lies in a table, since it does not compress. */
const markBytes = 32;
const keysOfMark = 20;

async function damageEveryReplica(stage: Stage): Promise<void> {
  const { cluster, site } = stage;
  const shard = firstShardOf(prefix);
  const values = await stage.act(`fill the tables of shard ${shard}`, [], () => addBallast(stage));
  const plan = `overwrite a part of a table of shard ${shard} on every node, each at other keys`;
  await stage.act(plan, founders, async () => {
    const lostBytes = founders.map((host, at) => {
      const first = (at * ballast.keys) / founders.length;
      const folder = join(cluster.folderOf(host), 'shards', `group-${shard}`, 'state');
      return overwriteValues(stage, folder, values.slice(first, first + lostKeys));
    });
    stage.shot(() => lostBytes.every((bytes) => bytes > (lostKeys * ballast.valueBytes) / 2));
    // A comparison reads all tables, so every node meets its damage at the same time.
    await site.until(`the replicas of shard ${shard} are whole and equal`, async () => {
      await stage.operate('shard', 'compare', shard);
      return true;
    });
  });
}

/** Resolves with the values in the order of their keys, when only tables have them. */
async function addBallast({ deps, random, site }: Stage): Promise<string[]> {
  const { db, keys, name } = deps.place;
  const puts = Array.from({ length: ballast.keys }, (_, at) => {
    const key = prefix + `${at}`.padStart(4, '0');
    return { type: 'put', key, value: noiseText(random, ballast.valueBytes) } as const;
  });
  for (let at = 0; at < puts.length; at += ballast.keysOfBatch) {
    await site.retried('ballast is written', () =>
      keys.batch(puts.slice(at, at + ballast.keysOfBatch)),
    );
  }
  await site.retried('snapshots have the ballast', () => db.takeSnapshot());
  for (let count = 0; count < padding.puts; count++) {
    const value = noiseText(random, padding.valueBytes);
    await site.retried('the log grows', () => keys.put(`${prefix}padding`, value));
  }
  const start = `!${name}!${prefix}`;
  await site.retried('the ballast is compacted', () => db.compactRange(start, `${start}~`));
  await site.retried('snapshots have replaced the logs', () => db.takeSnapshot());
  return puts.map(({ value }) => value);
}

/** Overwrites the tables from the first of the values to the last. Returns the number of bytes. */
function overwriteValues({ site }: Stage, folder: string, values: readonly string[]): number {
  const { fileSystem } = site.deps;
  const marks = values
    .filter((_, at) => at % keysOfMark === 0)
    .map((one) => one.slice(0, markBytes));
  let lostBytes = 0;
  for (const name of fileSystem.list(folder).filter((one) => one.endsWith('.ldb'))) {
    const path = join(folder, name);
    const table = readSmallFile(fileSystem, path);
    const offsets = marks.map((mark) => table?.indexOf(mark) ?? -1).filter((offset) => offset >= 0);
    const [first] = offsets;
    if (first === undefined) continue;
    const noise = Buffer.alloc(must(offsets.at(-1), 'it has a first') - first, 0x55);
    withFile(fileSystem, path, { access: 'read-write' }, (file) => {
      writeWhole(file, noise, noise.length, first);
    });
    lostBytes += noise.length;
  }
  return lostBytes;
}

export const tableDamage: ChaosScenario = {
  name: 'all-replicas-damaged',
  summary: 'every replica of a shard loses a part of a table, each at other keys',
  round: damageEveryReplica,
  roundsMax: 1,
  flags: () => ['--snapshot-log-bytes', '4MiB', '--segment-bytes', '4MiB'],
  probes: ['replica salvaged', 'range taken from a peer'],
  aim: { what: 'shards without a whole replica', needed: 1 },
};
