/**
 * `npm test`: the test files that runner/quick.ts chooses.
 *
 *   node test/run.ts [--filter text] [--root folder] [--jobs n] [--minutes n]
 *                         [--timeout seconds] [--teardown seconds] [--coverage folder]
 *
 * `--filter` chooses from all test files, and `--root` takes all below another folder.
 * With THEMIS_REQUIRE_NATIVE=1, the run fails at once unless the addon loads with its LevelDB.
 */
import { parseArgs } from 'node:util';
import { loadLevelCalls } from '../src/runtime/kernel/index.ts';
import { runCommand, runnerOf, sharedOptions } from './runner/command.ts';
import { withCosts } from './runner/costs.ts';
import { findTestFiles, partOfFile, partsOf, testRoot } from './runner/discover.ts';
import { totalsOf } from './runner/report.ts';
import { longestFirst } from './runner/schedule.ts';

await runCommand(async () => {
  const { values } = parseArgs({
    options: { ...sharedOptions, filter: { type: 'string' }, root: { type: 'string' } },
  });
  const run = runnerOf(values);
  if (process.env['THEMIS_REQUIRE_NATIVE'] === '1' && loadLevelCalls(undefined) === null) {
    console.log(
      'FAIL THEMIS_REQUIRE_NATIVE=1, and no addon with LevelDB loads; see `themis doctor`',
    );
    return { passed: 0, failed: 1, skipped: 0 };
  }
  const isChosen = values.filter !== undefined || values.root !== undefined;
  const files = findTestFiles(values.root ?? testRoot).filter(({ name, suite }) => {
    return isChosen ? name.includes(values.filter ?? '') : suite === 'quick';
  });
  // Coverage is kept by process, and is wanted by file.
  const parts = values.coverage === undefined ? partsOf(files) : files.map(partOfFile);
  return totalsOf(await run(longestFirst(withCosts(parts))));
});
