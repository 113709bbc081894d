/** Seeds of the profile `transactions`: a serializable history, and nothing left at the end. */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'transactions over shards are isolated', {
  profile: 'transactions',
  seeds: 1,
  twiceEvery: 1,
});
test.run();
