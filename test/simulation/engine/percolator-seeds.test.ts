/** Seeds of the profile `percolator`: what is written in two shards is there at once, or never. */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'transactions take effect in all shards or in none', {
  profile: 'percolator',
  seeds: 1,
  twiceEvery: 1,
});
test.run();
