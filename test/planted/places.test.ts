/** Every planted bug still fits the code. `npm run test:planted` shows that each one is caught. */
// always: any change of src can remove the text that a planted bug replaces
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { transform } from 'esbuild';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { repository } from '../runner/execute.ts';
import { simulatedBugs, testedBugs } from './catalog.ts';
import { chaosBugs } from './chaos-bugs.ts';
import { edited } from './run-planted.ts';

const bugs = [
  ...[...testedBugs, ...chaosBugs].map((bug) => ({ name: bug.name, edits: [bug] })),
  ...simulatedBugs,
];

test('every bug has its place in the code of today, which still parses', async () => {
  const problems = bugs.map(async ({ name, edits }) => {
    const files = edited(repository, edits);
    if (typeof files === 'string') return `${name}: ${files}`;
    // A file that does not parse fails every test, whatever the bug was meant to break.
    const parsing = files
      .values()
      .map((source) => transform(source, { loader: 'ts', logLevel: 'silent' }));
    return Promise.all(parsing).then(
      () => [],
      (error: unknown) => `${name}: ${error}`,
    );
  });
  assert.equal((await Promise.all(problems)).flat(), []);
});

test('the test file of every bug exists', () => {
  const without = testedBugs.filter((bug) => !existsSync(join(repository, bug.test)));
  assert.equal(
    without.map((bug) => `${bug.name}: ${bug.test}`),
    [],
  );
});

test.run();
