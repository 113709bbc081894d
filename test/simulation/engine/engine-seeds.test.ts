/**
 * Seeds of the simulated process: a cluster that is killed, damaged, parted and starved loses
 * nothing, and is whole in the end.
 */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'processes lose nothing and recover', {
  profile: 'engine',
  seeds: 4,
  twiceEvery: 4,
});
test.run();
