/** The model test with the smallest tables of classic-level. */
// real-time: the number of compactions depends on how well their thread keeps up with the writer
import { test } from 'uvu';
import { runTiny } from './tiny.js';

test('every read is right without the addon', async () => {
  await runTiny({ form: 'portable', bytes: 40e6, keys: 4_000, valueBytes: 2_000 }, 20);
});

test.run();
