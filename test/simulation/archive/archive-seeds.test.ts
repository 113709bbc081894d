/** Seeds of the profile `archive`. */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.js';

testSeeds(test, 'an archive keeps its invariants', {
  profile: 'archive',
  seeds: 4,
  twiceEvery: 4,
});

test.run();
