/**
 * `npm run test:nightly -- histories --histories <folder>`: the linearizability checker must give
 * each published history its published verdict. The repository does not contain them. The folder
 * has them, and `verdicts.csv`: a header, then lines such as `etcd/etcd_000.log,false`.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { totalLine } from './runner/report.ts';
import { checkPublished } from './tools/checker/linearizability/published-histories.ts';

const folder = process.argv[2];
if (folder === undefined || !existsSync(join(folder, 'verdicts.csv'))) {
  console.error('Name a folder with verdicts.csv.');
  process.exit(2);
}
const [, ...rows] = readFileSync(join(folder, 'verdicts.csv'), 'utf8').trim().split('\n');
const totals = { passed: 0, failed: 0, skipped: 0 };
for (const row of rows) {
  const [file = '', verdict] = row.split(',');
  const expected = verdict === 'true' ? 'linearizable' : 'not-linearizable';
  const { kind } = checkPublished(file, readFileSync(join(folder, file), 'utf8'));
  if (kind !== expected) console.log(`FAIL ${file}: ${kind}, published as ${expected}`);
  totals[kind === expected ? 'passed' : 'failed']++;
}
console.log(totalLine(totals));
process.exitCode = totals.failed === 0 && totals.passed > 0 ? 0 : 1;
