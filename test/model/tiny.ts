/** Runs of the model test with tiny tables. An argument of the process is their seed. */
import { randomInt } from 'node:crypto';
import * as assert from 'uvu/assert';
import { compactionsOf, countsText, newCounts, type Plan } from './plan.ts';
import { runModel } from './run.ts';

const seed = Number(process.argv[2] ?? randomInt(2 ** 31));
/** The smallest sizes that the addon accepts. classic-level raises them to 64 KiB and 1 MiB. */
const tables = { writeBufferBytes: 8 * 1024, fileBytes: 4 * 1024 };

const runsMax = 5;

/** The least compactions of a test: in all, and into each level. */
export interface Evidence {
  readonly compactions: number;
  readonly intoEachLevel: number;
}

/**
 * Asserts what the runs have reached, so that no change of sizes makes them hollow. A state that
 * lags applies more writes at once and compacts less, so a slow host may need several runs.
 */
export async function runTiny(
  sizes: Pick<Plan, 'form' | 'bytes' | 'keys' | 'valueBytes'>,
  needed: Evidence,
): Promise<void> {
  const sum = newCounts();
  const isEnough = () =>
    compactionsOf(sum) >= needed.compactions &&
    Math.min(...sum.compactions.slice(1)) >= needed.intoEachLevel;
  console.log(`${sizes.form}, seed ${seed}`);
  for (let runs = 0; !isEnough(); runs++) {
    assert.ok(runs < runsMax, `compactions by level: ${sum.compactions}`);
    const plan = { ...sizes, seed, tables, lives: 4, keysPerCall: 120, writeWeight: 1 };
    const counts = await runModel(plan);
    const text = countsText(counts);
    console.log(text);
    assert.ok(counts.cacheMisses >= sizes.keys / 4, text);
    assert.ok(counts.kills > 0 && counts.backups > 0, text);
    sum.compactions = sum.compactions.map((count, at) => count + (counts.compactions[at] ?? 0));
  }
}
