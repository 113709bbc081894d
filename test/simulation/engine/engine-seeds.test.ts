/**
 * Seeds of the simulated process: a cluster that is killed, damaged, parted and starved loses
 * nothing, and is whole in the end.
 */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.js';

testSeeds(test, 'processes lose nothing and recover', {
  profile: 'engine',
  seeds: 10,
  batch: 10,
  twiceEvery: 10,
});
test.run();
