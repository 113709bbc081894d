/** An addon that was built without LevelDB works, and `health()` and `doctor` say what it lacks. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testAddon } from '../fixtures/addon.js';
import { temporaryFolder } from '../fixtures/temporary-folder.js';
import { root } from '../runtime/kernel/addon-file.js';
import { openBy } from './forms.js';

/** Such an addon differs only in that it lacks this export (native/binding/level.cc). */
const hook = `
  const { dlopen } = process;
  process.dlopen = (module, file, ...flags) => {
    dlopen(module, file, ...flags);
    if (file.endsWith('themis.node')) delete module.exports.level;
  };`;

function runWithoutLevelDb(script: URL, ...words: string[]): string {
  const preload = join(temporaryFolder(), 'hook.cjs');
  writeFileSync(preload, hook);
  const { stdout, stderr, status } = spawnSync(
    process.execPath,
    [fileURLToPath(script), ...words],
    {
      encoding: 'utf8',
      env: { ...process.env, NODE_OPTIONS: `--require ${JSON.stringify(preload)}` },
    },
  );
  assert.is(status, 0, stdout + stderr);
  return stdout;
}

testAddon('health has a caveat in every form, and names each node', () => {
  const printed = runWithoutLevelDb(new URL('./without-leveldb-child.js', import.meta.url));
  const outcomes: { value: string; caveats: string[] }[] = JSON.parse(printed);
  const said = outcomes.map(({ value, caveats }) => [
    value,
    ...caveats.map((caveat) => caveat.split(' runs with an addon that was built without')[0]),
  ]);
  assert.equal(said, [
    ['plain', 'This store'],
    ['replicas', 'This store'],
    ['connect', 'Node 1', 'Node 2', 'Node 3'],
  ]);
});

testAddon('doctor warns, and says how to get a whole addon', async () => {
  const folder = temporaryFolder();
  await (await openBy({ kind: 'plain', folder })).close();
  const cli = pathToFileURL(join(root, 'dist/bundle/admin/cli/main.js'));
  const words = ['doctor', '--dir', folder];
  const printed = runWithoutLevelDb(cli, ...words).replace(/\s+/g, ' ');
  assert.match(printed, /warn kernel addon\/\w+, of an addon that was built without LevelDB/i);
  assert.match(printed, 'with classic-level installed');
});

test.run();
