/**
 * The model test with tiny tables. `node test/model/model.test.ts <seed>` repeats the calls of
 * a run; `npm run sweep` has every form at the real sizes.
 */
// real-time: LevelDB's threads compact beside the reads, in a process that is killed
import { test } from 'uvu';
import { testAddon } from '../fixtures/addon.ts';
import { runTiny } from './tiny.ts';

// classic-level has no tables this small; portable.test.ts has its sizes.
testAddon('every read is right while compactions pass through all levels', async () => {
  // A run has 800 to 1,600 on an idle host. Real sizes would give none.
  const needed = { compactions: 300, intoEachLevel: 10 };
  await runTiny({ form: 'plain', bytes: 12e6, keys: 10_000, valueBytes: 200 }, needed);
});

test.run();
