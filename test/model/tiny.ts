/** Runs of the model test with tiny tables. An argument of the process is their seed. */
import { randomInt } from 'node:crypto';
import * as assert from 'uvu/assert';
import { compactionsOf, countsText, type Plan } from './plan.js';
import { runModel } from './run.js';

const seed = Number(process.argv[2] ?? randomInt(2 ** 31));
/** The smallest sizes that the addon accepts. classic-level raises them to 64 KiB and 1 MiB. */
const tables = { writeBufferBytes: 8 * 1024, fileBytes: 4 * 1024 };

/**
 * Returns the compactions into each level. Also asserts what the run has reached, so that no change
 * of sizes makes it hollow.
 */
export async function runTiny(
  sizes: Pick<Plan, 'form' | 'bytes' | 'keys' | 'valueBytes'>,
  compactionsMin: number,
): Promise<readonly number[]> {
  console.log(`${sizes.form}, seed ${seed}`);
  const plan = { ...sizes, seed, tables, lives: 4, keysPerCall: 120, writeWeight: 1 };
  const counts = await runModel(plan);
  const text = countsText(counts);
  console.log(text);
  assert.ok(compactionsOf(counts) >= compactionsMin, text);
  assert.ok(counts.cacheMisses >= sizes.keys / 4, text);
  assert.ok(counts.kills > 0 && counts.backups > 0, text);
  return counts.compactions.slice(1);
}
