/** Seeds that failed once are run for ever. */
import { test } from 'uvu';
import { corpus } from './corpus.ts';
import { mustPass } from './seed-tests.ts';

for (const { seed, profile, found } of corpus) {
  test(`seed ${seed} of profile ${profile}, which found: ${found}`, async () => {
    await mustPass(seed, profile);
  });
}

test.run();
