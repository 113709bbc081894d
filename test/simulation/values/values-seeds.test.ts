/**
 * Seeds of the simulated devices: whatever happens to one of them, reads give the right bytes, and
 * everything is whole in the end.
 */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'values read right and heal', {
  profile: 'values',
  seeds: 15,
  twiceEvery: 15,
});
test.run();
