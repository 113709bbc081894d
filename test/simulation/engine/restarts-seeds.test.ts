/** Seeds of the profile `restarts`: the shared log keeps what the rebuild of each shard needs. */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'after restarts, the log continues the snapshot of each shard', {
  profile: 'restarts',
  seeds: 1,
  twiceEvery: 1,
});
test.run();
