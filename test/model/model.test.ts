/**
 * The model test with tiny tables. `node dist/test/model/model.test.js <seed>` repeats the calls of
 * a run; `npm run sweep` has every form at the real sizes.
 */
// real-time: the number of compactions depends on how well their thread keeps up with the writer
import { randomInt } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { compactionsOf, countsText, type Plan } from './plan.js';
import { runModel } from './run.js';

const seed = Number(process.argv[2] ?? randomInt(2 ** 31));
/** The smallest sizes that the addon accepts. classic-level raises them to 64 KiB and 1 MiB. */
const tables = { writeBufferBytes: 8 * 1024, fileBytes: 4 * 1024 };
const common = { seed, tables, lives: 4, keysPerCall: 120, writeWeight: 1 };

/** Also asserts what the run has reached, so that no change of sizes makes it hollow. */
async function check(plan: Plan, compactionsMin: number): Promise<readonly number[]> {
  console.log(`${plan.form}, seed ${seed}`);
  const counts = await runModel(plan);
  const text = countsText(counts);
  console.log(text);
  assert.ok(compactionsOf(counts) >= compactionsMin, text);
  assert.ok(counts.cacheMisses >= plan.keys / 4, text);
  assert.ok(counts.kills > 0 && counts.backups > 0, text);
  return counts.compactions.slice(1);
}

test('every read is right while compactions pass through all levels', async () => {
  const plan: Plan = { ...common, form: 'plain', bytes: 12e6, keys: 10_000, valueBytes: 200 };
  // 800 to 1,600, by how many batches the state applies at once. Real sizes would give none.
  const byLevel = await check(plan, 300);
  assert.ok(Math.min(...byLevel) >= 10, `compactions into each level: ${byLevel}`);
});

test('every read is right without the addon', async () => {
  await check({ ...common, form: 'portable', bytes: 40e6, keys: 4_000, valueBytes: 2_000 }, 20);
});

test.run();
