/** Seeds of the profile `archive`. */
import { test } from 'uvu';
import { mustPass, testSeeds } from '../seed-tests.ts';

testSeeds(test, 'an archive keeps its invariants', {
  profile: 'archive',
  seeds: 4,
  twiceEvery: 4,
});

test('a time that a corrected clock has leapt over is refused', async () => {
  await mustPass(2_046, 'archive');
});

test.run();
