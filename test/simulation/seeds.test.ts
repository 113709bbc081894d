/**
 * Seeds of the simulator: whole nodes over faults of network, disks, clocks and processes break no
 * oracle and recover. A seed that fails prints the command that repeats it. Some seeds run twice:
 * the same seed is the same run.
 */
// always: seeds of consensus under all faults

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testProbes } from './probe-table.ts';
import { mustPass, testSeeds } from './seed-tests.ts';
import { atTask, simulate } from './simulation.ts';

const what = 'they break nothing and recover';
testSeeds(test, what, { profile: 'swarm', seeds: 40, batch: 40, twiceEvery: 10 });

test('faults that are left out do not happen, and the seed decides all', async () => {
  const run = (seed: number, faults?: readonly number[]) =>
    atTask(() => simulate({ seed, profile: 'crash', ...(faults === undefined ? {} : { faults }) }));
  const all = await run(2);
  const none = await run(2, []);
  const other = await run(3);
  assert.ok(all.faults > 0);
  assert.is.not(all.hash, none.hash);
  assert.is.not(all.hash, other.hash);
});

testProbes(test, import.meta.url, (n) => mustPass(41 + n, 'swarm'));
test.run();
