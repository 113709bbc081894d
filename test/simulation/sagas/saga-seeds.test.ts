/** Seeds of the profile `sagas`: each saga ends as its caller is told, with every effect once. */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.js';

testSeeds(test, 'sagas end with every effect once', {
  profile: 'sagas',
  seeds: 5,
  twiceEvery: 5,
});
test.run();
