/** The examples of the README and of the pages that teach, run as they stand there. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const readme = readFileSync(join(root, 'README.md'), 'utf8');

test('the first screen says how to run the demo and the tests', () => {
  const firstScreen = readme.split('\n').slice(0, 30).join('\n');
  assert.match(firstScreen, /^npm ci && npm start\b/m);
  assert.match(firstScreen, /^npm ci && npm test\b/m);
});

const pages = {
  'README.md': 1,
  'docs/ARCHIVE.md': 1,
  'docs/BACKUP.md': 1,
  'docs/REPLICAS.md': 1,
  'docs/EXPIRY.md': 2,
  'docs/LARGE-VALUES.md': 1,
  'docs/CLUSTER.md': 1,
  'docs/SAGAS.md': 1,
  'docs/TRANSACTIONS.md': 2,
  'docs/WATCH.md': 1,
};

for (const [page, count] of Object.entries(pages)) {
  test(`the examples of ${page} run verbatim and print what their comments say`, () => {
    const text = readFileSync(join(root, page), 'utf8');
    const examples = [...text.matchAll(/```js\n([\s\S]*?)```/g)].map((match) => match[1] ?? '');
    assert.is(examples.length, count);
    for (const example of examples) runExample(example);
  });
}

function runExample(example: string): void {
  const expected = [...example.matchAll(/\/\/ => (.*)$/gm)].map((match) => match[1]);
  assert.ok(expected.length > 0, 'an example prints something');
  const folder = temporaryFolder();
  mkdirSync(join(folder, 'node_modules'));
  symlinkSync(root, join(folder, 'node_modules', 'themis-engine'), 'dir');
  writeFileSync(join(folder, 'example.mjs'), example);
  const printed = execFileSync(process.execPath, ['example.mjs'], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 60_000,
  });
  assert.equal(printed.trimEnd().split('\n'), expected);
}

test.run();
