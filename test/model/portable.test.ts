/** The model test with the smallest tables of classic-level. */
// real-time: LevelDB's threads compact beside the reads, in a process that is killed
import { test } from 'uvu';
import { runTiny } from './tiny.ts';

test('every read is right without the addon', async () => {
  const needed = { compactions: 20, intoEachLevel: 0 };
  await runTiny({ form: 'portable', bytes: 40e6, keys: 4_000, valueBytes: 2_000 }, needed);
});

test.run();
