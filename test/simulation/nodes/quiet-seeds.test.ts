/** Seeds in which every kind of call meets the loss of a leader, and no write follows. */
// long: each seed simulates a cluster for seconds

import { test } from 'uvu';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'every call ends in time without a later write', {
  profile: 'quiet',
  seeds: 4,
  twiceEvery: 3,
});
test.run();
