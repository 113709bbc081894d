/** `.ci/run` with stand-ins for npm, git and the package manager; and the table of `test:all`. */
// real-time: the runner must start a test file within its limit of one minute
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { testRoot } from './discover.js';
import { repository } from './execute.js';

const passing = {
  ci: 'true',
  lint: 'true',
  test: 'echo "5 passed, 0 failed"',
  'test:all': 'echo "$*"; echo "7 passed, 0 failed, 1 skipped"',
};

function runCi(steps: Partial<typeof passing>) {
  const folder = temporaryFolder();
  const cases = Object.entries({ ...passing, ...steps }).map(([name, does]) => {
    return `*" ${name} "*) ${does};;`;
  });
  const programs = {
    npm: `case " $* " in ${cases.join(' ')} esac`,
    git: 'echo abc123',
    'apt-get': 'false',
    sudo: 'false',
  };
  for (const [name, text] of Object.entries(programs)) {
    writeFileSync(join(folder, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  const env = { PATH: `${folder}${delimiter}${process.env['PATH']}` };
  return spawnSync('bash', [join(repository, '.ci', 'run')], { env, encoding: 'utf8' });
}

for (const [what, steps, verdict] of [
  ['all passes', {}, '12 passed, 0 failed, 1 skipped'],
  ['the build fails', { ci: 'false' }, '0 passed, 1 failed'],
  ['the linter fails', { lint: 'false' }, '12 passed, 1 failed, 1 skipped'],
  ['tests fail', { test: 'echo "3 passed, 2 failed"; false' }, '10 passed, 2 failed, 1 skipped'],
  ['the runner crashes', { 'test:all': 'echo crash; false' }, '5 passed, 1 failed'],
] as const) {
  test(`CI ends with the totals when ${what}`, () => {
    const { stdout, status } = runCi(steps);
    assert.is(stdout.trimEnd().split('\n').at(-1), verdict);
    assert.is(status, verdict.includes(' 0 failed') ? 0 : 1);
  });
}

test('CI gives the other suites its commit and the rest of 25 minutes', () => {
  const minutes = Number(/--ci abc123 .*--minutes (\S+)/.exec(runCi({}).stdout)?.[1]);
  assert.ok(minutes > 20 && minutes < 25, `${minutes}`);
});

function runAll(...words: readonly string[]) {
  const command = [join(testRoot, 'all.js'), '--no-install', ...words];
  return spawnSync(process.execPath, command, { encoding: 'utf8' });
}

test('the table names a suite that lacks something, and one that found no time', () => {
  const file = 'simulation/scheduler.test.js';
  const { stdout, status } = runAll(file, 'histories', 'changing', '--minutes', '1');
  assert.match(stdout, /^files +1 of 1 +\d+ +0 +0 +[\d.]+ +ok$/m);
  assert.match(stdout, /^changing +0 of 2 .* 2 not run: no time$/m);
  assert.match(stdout, /^histories +0 of 1 .* not run: needs --histories <folder>$/m);
  assert.match(stdout, /\n\d+ passed, 0 failed, 1 skipped\n$/);
  assert.is(status, 0);
  assert.is(runAll('histories').status, 1, 'nothing ran');
  assert.is(runAll('no-such-suite').status, 2);
});

test.run();
