/**
 * `npm test`: the quick test files, each in a process of its own.
 *
 *   node dist/test/run.js [--filter text] [--long] [--root folder] [--jobs n] [--minutes n]
 *                         [--timeout seconds] [--teardown seconds] [--coverage folder]
 *
 * `--filter` chooses from all test files, and `--root` takes all below another folder. Both leave
 * out the files with a line `// long: <why>`; `--long` runs only those.
 */
import { parseArgs } from 'node:util';
import { runCommand, runnerOf, sharedOptions } from './runner/command.js';
import { withCosts } from './runner/costs.js';
import { findTestFiles, testRoot } from './runner/discover.js';
import { totalsOf } from './runner/report.js';
import { longestFirst } from './runner/schedule.js';

await runCommand(async () => {
  const { values } = parseArgs({
    options: {
      ...sharedOptions,
      filter: { type: 'string' },
      long: { type: 'boolean', default: false },
      root: { type: 'string' },
    },
  });
  const run = runnerOf(values);
  const isChosen = values.filter !== undefined || values.root !== undefined;
  const suites = values.long ? ['long'] : isChosen ? ['quick', 'files'] : ['quick'];
  const files = findTestFiles(values.root ?? testRoot).filter(
    ({ name, suite }) => suites.includes(suite) && name.includes(values.filter ?? ''),
  );
  return totalsOf(await run(longestFirst(withCosts(files))));
});
