/**
 * Seeds of nodes and clients that are processes of their own: whatever befalls machines, disks and
 * links, clients lose nothing, and the cluster is whole in the end.
 */
// long: each seed simulates a cluster for seconds

import { test } from 'uvu';
import { testProbes } from '../probe-table.ts';
import { mustPass, testSeeds } from '../seed-tests.ts';

testSeeds(test, 'clusters of nodes lose nothing, and recover', {
  profile: 'nodes',
  from: 1_001,
  seeds: 20,
  batch: 10,
  twiceEvery: 1_003,
});
testProbes(test, import.meta.url, (n) => mustPass(1_101 + n, 'nodes'));
test.run();
