/**
 * Runs the lives of a store until one of them ends with a kill, or the plan is complete.
 *
 *   node test/model/child.ts <folder of the run>
 */
import { writeSync } from 'node:fs';
import { join } from 'node:path';
import { useTinyTables } from '../fixtures/tiny-tables.ts';
import { deepen } from './deepen.ts';
import { Life } from './life.ts';
import { countsText } from './plan.ts';
import { Progress } from './progress.ts';
import { Site, stateFolders } from './site.ts';

const reportMs = 30_000;

const folder = process.argv[2] ?? '';
const progress = Progress.load(folder);
const { plan, counts } = progress;
const store = join(folder, 'store');
let reportedMs = performance.now();

async function report(site: Site): Promise<void> {
  if (performance.now() < reportedMs + reportMs) return;
  reportedMs = performance.now();
  const sofar = structuredClone(counts);
  await site.addCounts(sofar);
  // A kill would lose what `console` has buffered.
  writeSync(1, `  life ${progress.lives + 1} of ${plan.lives}: ${countsText(sofar)}\n`);
}

if (plan.tables !== null) useTinyTables(plan.tables);
while (progress.lives < plan.lives) {
  const site = await Site.open(plan, store, progress.addresses, progress.lives);
  const life = new Life(site, progress, folder);
  await life.run(() => report(site));
  const isLast = progress.lives === plan.lives - 1;
  if (progress.lives % 3 === 1 && !isLast) {
    await site.addCounts(counts);
    counts.kills++;
    await life.kill();
  }
  await life.endCompanions();
  if (isLast) await life.compareAll();
  await site.addCounts(counts);
  await site.close();
  if (plan.tables !== null && progress.lives === 0) stateFolders(store).forEach(deepen);
  counts.closes++;
}
progress.save(folder);
