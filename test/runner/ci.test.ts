/** `.ci/run` with stand-ins for npm and the package manager; and the table of `test:all`. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { testRoot } from './discover.ts';
import { repository } from './execute.ts';

const passing = {
  ci: 'true',
  lint: 'true',
  'test:all': 'echo "$*"; echo "12 passed, 0 failed, 1 skipped"',
};

function runCi(steps: Partial<typeof passing>) {
  const folder = temporaryFolder();
  const cases = Object.entries({ ...passing, ...steps }).map(([name, does]) => {
    return `*" ${name} "*) ${does};;`;
  });
  const programs = {
    npm: `case " $* " in ${cases.join(' ')} esac`,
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
  ['all passes', {}, '12 passed, 0 failed'],
  ['the build fails', { ci: 'false' }, '0 passed, 1 failed'],
  ['the linter fails', { lint: 'false' }, '12 passed, 1 failed'],
  ['tests fail', { 'test:all': 'echo "3 passed, 2 failed"; false' }, '3 passed, 2 failed'],
  ['the runner crashes', { 'test:all': 'echo crash; false' }, '0 passed, 1 failed'],
] as const) {
  test(`CI ends with the totals when ${what}`, () => {
    const { stdout, status } = runCi(steps);
    assert.is(stdout.trimEnd().split('\n').at(-1), verdict);
    assert.is(status, verdict.includes(' 0 failed') ? 0 : 1);
  });
}

test('CI counts the skipped tests before its last line', () => {
  assert.match(runCi({}).stdout, /, with 1 skipped:\n12 passed, 0 failed\n$/);
});

test('CI names no suite or part, and ends within 75 minutes', () => {
  assert.match(runCi({}).stdout, /^run --silent test:all -- --ci --install --minutes 7[0-5]$/m);
});

test('with --ci, a part that finds no time is a failure', () => {
  const { stdout, status } = runAll('--ci', 'quick/tidy', '--minutes', '0.001');
  assert.match(stdout, /^FAIL .* quick\/tidy .*: no time was left to start it$/m);
  assert.match(stdout, /\n0 passed, 1 failed\n$/);
  assert.is(status, 1);
});

function runAll(...words: readonly string[]) {
  const command = [join(testRoot, 'all.ts'), ...words];
  return spawnSync(process.execPath, command, { encoding: 'utf8' });
}

test('the table names a suite that lacks something, and one that found no time', () => {
  const { stdout, status } = runAll('--nightly', 'histories', 'planted', '--minutes', '0.001');
  assert.match(stdout, /^planted +0 of \d+ .* \d+ not run: no time$/m);
  assert.match(stdout, /^histories +0 of 1 .* not run: needs --histories <folder>$/m);
  assert.match(stdout, /\nNo test ran.\n0 passed, 0 failed, 1 skipped\n$/);
  assert.is(status, 1);
  assert.is(runAll('no-such-suite').status, 2);
});

test.run();
