/** A few rows of away-files.ts; away-files-table.test.ts has all. */
import { test } from 'uvu';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { type AwayCase, AwayFiles } from './away-files.ts';

const table = new AwayFiles();

const rows: readonly AwayCase[] = [
  ['two newest', 3, 'closed', 'at once'],
  ['state and snapshots', 1, 'crashed', 'after truncation'],
  ['all middle', 2, 'closed', 'at once'],
  ['oldest', 3, 'closed', 'at once'],
  ['oldest', 2, 'truncated', 'after truncation'],
  ['state and snapshots', 3, 'truncated', 'at once'],
];

for (const row of rows) test(row.join(', '), () => table.check(row));

test.after(keepProcessAlive());
test.run();
