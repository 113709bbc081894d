/** Seeds in which commits in one round meet changes of leader and cuts. */
import { test } from 'uvu';
import { testProbes } from '../probe-table.ts';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'commits in one round stay strictly serializable', {
  profile: 'one-round',
  seeds: 3,
  twiceEvery: 3,
});
testProbes(test, import.meta.url);
test.run();
