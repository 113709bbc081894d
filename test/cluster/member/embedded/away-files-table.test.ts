/** The whole table of away-files.ts. */
// long: some hundred cases open a store four times each
import { test } from 'uvu';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { type AwayCase, AwayFiles, awayFiles, pasts, returns } from './away-files.ts';

const table = new AwayFiles();

for (const files of Object.keys(awayFiles) as AwayCase[0][]) {
  for (const nodes of [1, 2, 3]) {
    for (const past of pasts) {
      for (const returned of returns) {
        const row: AwayCase = [files, nodes, past, returned];
        test(row.join(', '), () => table.check(row));
      }
    }
  }
}

test.after(keepProcessAlive());
test.run();
