/** Seeds of the profile `sagas`: each saga ends as its caller is told, with every effect once. */

import { test } from 'uvu';
import { testProbes } from '../probe-table.ts';
import { mustPass, testSeeds } from '../seed-tests.ts';

testSeeds(test, 'sagas end with every effect once', {
  profile: 'sagas',
  seeds: 1,
  twiceEvery: 1,
});
testProbes(test, import.meta.url, (n) => mustPass(2 + n, 'sagas'));
test.run();
