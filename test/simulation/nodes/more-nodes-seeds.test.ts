/** More seeds of the kind of nodes-seeds.test.ts. */
// long: twenty more seeds of some seconds each
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'clusters of nodes lose nothing, and recover', {
  profile: 'nodes',
  from: 1_031,
  seeds: 20,
  batch: 10,
  twiceEvery: 1_033,
});
testSeeds(test, 'a replica without a state learns of a new leader whose entries it drops', {
  profile: 'nodes',
  from: 1_660,
  seeds: 1,
  batch: 1,
  twiceEvery: 1_033,
});
test.run();
