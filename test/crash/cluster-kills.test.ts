/**
 * Clusters of three nodes in real processes that are killed, put to sleep, and find their folders
 * damaged when they come back: clients see one linearizable store all the while.
 */
// long: two clusters live through several kills
// real-time: it kills and stops real processes

import { test } from 'uvu';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { testSeed as seed } from '../fixtures/test-seed.ts';
import { mustBeLinearizable } from '../tools/checker/verdicts.ts';
import { assertTelling } from './client-runs.ts';
import { type Life, runCluster } from './cluster-lives.ts';
import { clusterOptions as options } from './cluster-sweeps.ts';

const scenarios: readonly { readonly name: string; readonly lives: readonly Life[] }[] = [
  {
    name: 'one node is damaged at a time',
    lives: [
      { before: 'nothing', kill: 'writing' },
      { before: 'bits flipped', kill: 'writing' },
      { before: "yesterday's folder", kill: 'after a sleep' },
      { before: 'file removed', kill: 'writing' },
    ],
  },
  {
    name: 'every node is damaged, each elsewhere, and then a majority',
    lives: [
      { before: 'nothing', kill: 'after a sleep' },
      { before: 'every node', kill: 'writing' },
      { before: 'two nodes', kill: 'opening' },
    ],
  },
];

/** Both at once: a child mostly waits for the disk. */
const recordings = scenarios.map(async ({ lives }, at) => {
  const parent = temporaryFolder();
  const tell = (what: string): void => console.log(`${at + 1}: ${what}`);
  return await runCluster({ seed: seed + at, parent, options, lives, clients: 6, tell });
});
const all = Promise.allSettled(recordings);

for (const [at, { name, lives }] of scenarios.entries()) {
  test(`clients of a cluster are linearizable: ${name}`, async () => {
    await all;
    const operations = (await recordings[at]) ?? [];
    mustBeLinearizable(operations);
    assertTelling(operations, lives.length - 1);
    console.log(`${name}: ${operations.length} operations`);
  });
}

test.run();
