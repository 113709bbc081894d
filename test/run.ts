/**
 * `npm test`: the quick test files.
 *
 *   node dist/test/run.js [--filter text] [--root folder] [--jobs n] [--minutes n]
 *                         [--timeout seconds] [--teardown seconds] [--coverage folder]
 *
 * `--filter` chooses from all test files, and `--root` takes all below another folder.
 */
import { parseArgs } from 'node:util';
import { runCommand, runnerOf, sharedOptions } from './runner/command.js';
import { withCosts } from './runner/costs.js';
import { findTestFiles, partOfFile, partsOf, testRoot } from './runner/discover.js';
import { totalsOf } from './runner/report.js';
import { longestFirst } from './runner/schedule.js';

await runCommand(async () => {
  const { values } = parseArgs({
    options: { ...sharedOptions, filter: { type: 'string' }, root: { type: 'string' } },
  });
  const run = runnerOf(values);
  const isChosen = values.filter !== undefined || values.root !== undefined;
  const files = findTestFiles(values.root ?? testRoot).filter(({ name, suite }) => {
    return isChosen ? name.includes(values.filter ?? '') : suite === 'quick';
  });
  // Coverage is kept by process, and is wanted by file.
  const parts = values.coverage === undefined ? partsOf(files) : files.map(partOfFile);
  return totalsOf(await run(longestFirst(withCosts(parts))));
});
