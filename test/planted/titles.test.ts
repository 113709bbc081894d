/** The test that must catch a planted bug still has its title. Many titles are put together. */
// own process: it loads other test files, with a stand-in for uvu that runs none of their tests
import { readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { repository } from '../runner/execute.ts';
import { testedBugs } from './catalog.ts';

const standIn = `data:text/javascript,${encodeURIComponent(`
  export const titles = [];
  const hook = () => Object.assign(() => {}, { each() {} });
  const hooks = { before: hook(), after: hook(), run() {} };
  export const test = Object.assign((title) => titles.push(title), hooks);
  export const suite = () => test;
`)}`;

registerHooks({
  resolve: (specifier, context, next) => next(specifier === 'uvu' ? standIn : specifier, context),
});

test('every bug names a test of its file', async () => {
  const { titles }: { titles: string[] } = await import(standIn);
  const problems: string[] = [];
  // Loading a file takes much longer than reading it.
  const composed = testedBugs.filter((bug) => {
    return !readFileSync(join(repository, bug.test), 'utf8').includes(bug.expects);
  });
  for (const [file, bugs] of Map.groupBy(composed, (bug) => bug.test)) {
    titles.length = 0;
    await import(pathToFileURL(join(repository, file)).href);
    const lost = bugs.filter(({ expects }) => !titles.some((title) => title.includes(expects)));
    problems.push(...lost.map(({ name, expects }) => `${name}: ${file} has no test "${expects}"`));
  }
  assert.equal(problems, []);
});

// The files have started things that only their own hooks would end. uvu first prints its summary.
test.after(() => void setImmediate(() => process.exit()));
test.run();
