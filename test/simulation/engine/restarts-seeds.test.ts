/** Seeds of the profile `restarts`: many shards share a log, and each keeps what a rebuild needs. */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.js';

testSeeds(test, 'after restarts, the log continues the snapshot of each shard', {
  profile: 'restarts',
  seeds: 1,
  twiceEvery: 1,
});
test.run();
