/**
 * The model test with tiny tables. `node dist/test/model/model.test.js <seed>` repeats the calls of
 * a run; `npm run sweep` has every form at the real sizes.
 */
// real-time: the number of compactions depends on how well their thread keeps up with the writer
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadLevelCalls } from '../../src/runtime/kernel/index.js';
import { runTiny } from './tiny.js';

const title = 'every read is right while compactions pass through all levels';

test(title, async () => {
  // classic-level has no tables this small; portable.test.ts has its sizes.
  if (loadLevelCalls(undefined) === null) return console.log(`skip: ${title}: needs the addon`);
  // 800 to 1,600, by how many batches the state applies at once. Real sizes would give none.
  const byLevel = await runTiny({ form: 'plain', bytes: 12e6, keys: 10_000, valueBytes: 200 }, 300);
  assert.ok(Math.min(...byLevel) >= 10, `compactions into each level: ${byLevel}`);
});

test.run();
