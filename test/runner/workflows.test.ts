/** The rules of the GitHub workflows. They are read as lines; actionlint checks their structure. */
import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testRoot } from './discover.ts';
import { repository } from './execute.ts';
import { describeNeed, isMet, needs } from './needs.ts';

const read = (path: string): string => readFileSync(join(repository, path), 'utf8');
const paths = readdirSync(join(repository, '.github/workflows')).map((name) => {
  return `.github/workflows/${name}`;
});
const workflows = paths.map(read);
const { scripts, engines } = JSON.parse(read('package.json'));

/** The values of a key in all workflows, without the blocks `defaults` and `permissions`. */
function valuesOf(key: string, texts = workflows): string[] {
  const pattern = new RegExp(`^[ -]+${key}: (.+)$`, 'gm');
  return texts.flatMap((text) => [...text.matchAll(pattern)].map((match) => match[1] ?? ''));
}

function isOwnCommand(line: string): boolean {
  if (/[|&;<>`]|\$\(/.test(line)) return false;
  const [program, first = '', second = ''] = line.split(' ');
  if (program === 'node') return existsSync(join(repository, first));
  if (program !== 'npm') return line === '.ci/run';
  if (first !== 'run') return ['ci', 'test', 'pack'].includes(first);
  const chosen = line.includes('${{ matrix.script }}') ? valuesOf('script').join() : `'${second}'`;
  return [...chosen.matchAll(/'(.*?)'/g)].every(([, name = '']) => name in scripts);
}

test('each step runs one command of the project', () => {
  assert.ok(valuesOf('run').includes('.ci/run'));
  assert.equal(
    valuesOf('run').filter((line) => !isOwnCommand(line)),
    [],
  );
  const foreign = ['|', 'make', 'npm run absent', 'npm ci && curl x', 'node absent.mjs', 'npm i x'];
  assert.equal(foreign.filter(isOwnCommand), []);
});

test('actions are pinned by their major version', () => {
  assert.ok(valuesOf('uses').length > 0);
  for (const action of valuesOf('uses')) assert.match(action, /^[\w-]+\/[\w-]+@v\d+$/);
});

test('no workflow may write, has a secret, or leaves the token in its checkout', () => {
  for (const text of workflows) {
    assert.equal(text.match(/^ *permissions:.*\n(?: +.*\n)*/gm), [
      'permissions:\n  contents: read\n',
    ]);
    assert.not.match(text, /secrets|pull_request_target/);
  }
  const checkouts = valuesOf('uses').filter((action) => action.startsWith('actions/checkout@'));
  assert.equal(
    valuesOf('persist-credentials'),
    checkouts.map(() => 'false'),
  );
});

test('every job has a time limit, and requires the addon', () => {
  assert.is(valuesOf('timeout-minutes').length, valuesOf('runs-on').length);
  assert.equal(
    valuesOf('THEMIS_REQUIRE_NATIVE'),
    workflows.map(() => "'1'"),
  );
});

test('tests and tarball run on macOS and Windows, with the Node.js of the package', () => {
  assert.equal(
    new Set(valuesOf('node-version').map((major) => `>=${major}`)),
    new Set([engines.node]),
  );
  for (const name of ['test', 'tarball']) {
    const job = new RegExp(`^  ${name}:\\n(?:    .*\\n)+`, 'm').exec(
      read('.github/workflows/ci.yml'),
    );
    assert.match(valuesOf('os', [job?.[0] ?? '']).join(), /macos-.*windows-/, name);
  }
});

function listed(...words: readonly string[]): string[] {
  const command = [join(testRoot, 'all.ts'), '--list', ...words];
  const { status, stdout, stderr } = spawnSync(process.execPath, command, { encoding: 'utf8' });
  assert.is(status, 0, stderr);
  return stdout.match(/(?<=^ *\d+ s {2})\S+/gm) ?? [];
}

test('the suites whose tools pack the addons exist', () => {
  const names = /test:nightly -- --install --list (.*)/.exec(valuesOf('run').join('\n'))?.[1] ?? '';
  assert.ok(listed('--nightly', ...names.split(' ')).length > 0);
});

test('the shares of the nightly run have each part once', () => {
  const shares =
    valuesOf('share')
      .join()
      .match(/\d+\/\d+/g) ?? [];
  const suites = ['--nightly', 'seeds', 'sweeps', 'fuzz'];
  const parts = shares.flatMap((share) => listed(...suites, '--share', share));
  assert.equal(parts.sort(), listed(...suites).sort());
});

test('no page shows a badge, which would claim a run', () => {
  for (const page of ['README.md', 'CONTRIBUTING.md', 'docs/README.md']) {
    assert.not.match(read(page), /badge\.svg|shields\.io|actions\/(runs|workflows)/, page);
  }
});

test('actionlint finds nothing', () => {
  if (!isMet(needs.actionlint)) {
    return console.log(`skip: actionlint finds nothing: needs ${describeNeed(needs.actionlint)}`);
  }
  const { status, stdout } = spawnSync('actionlint', paths, { cwd: repository, encoding: 'utf8' });
  assert.equal([stdout, status], ['', 0]);
});

test.run();
