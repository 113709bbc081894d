/** Seeds in which reads meet writes that stay proposed, behind late links and slow disks. */
import { test } from 'uvu';
import { testSeeds } from '../seed-tests.ts';

testSeeds(test, 'no read misses a write that an earlier read has seen', {
  profile: 'reads',
  seeds: 4,
  twiceEvery: 4,
});
test.run();
