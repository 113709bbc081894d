/** An installation without the addon warns once in a process, in every form that stores data. */
// real-time: it runs installed packages in real processes
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testAddon } from '../../fixtures/addon.js';
import { temporaryFolder } from '../../fixtures/temporary-folder.js';
import { addonFile, root } from './addon-file.js';

/** A package with the bundle and without `build` and `prebuilds`. */
function installation(): string {
  const folder = temporaryFolder();
  for (const name of ['dist/bundle', 'package.json']) {
    cpSync(join(root, name), join(folder, name), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'), 'junction');
  return folder;
}

const bare = installation();

/** Runs the program in an empty folder, and returns the warnings that it printed. */
function warningsOf(program: string, installed = bare): string[] {
  const cwd = temporaryFolder();
  const entry = JSON.stringify(join(installed, 'dist/bundle/index.cjs'));
  const text = `const { connect, open, openMemory, startNode, Themis } = require(${entry});
    const { isMainThread, threadId, Worker } = require('node:worker_threads');
    const use = async (db) => { await db.put('a', '1'); await db.close(); };
    const node = (engine) =>
      startNode({ directory: 'node', listen: '127.0.0.1:0', certificates: null, engine });
    (async () => { ${program} })();`;
  writeFileSync(join(cwd, 'program.cjs'), text);
  const options = { cwd, encoding: 'utf8', timeout: 120_000 } as const;
  const { status, stderr } = spawnSync(process.execPath, ['program.cjs'], options);
  assert.is(status, 0, stderr);
  return stderr.match(/\[THEMIS_\w+\] ThemisWarning: .*/g) ?? [];
}

const warning = {
  'two stores': "await use(await open('a')); await use(await open('b'));",
  'a deferred open': "await use(new Themis('a'));",
  'a shared store': "await use(await open('a', { shared: true }));",
  replicas: "await use(await open('a', { replicas: 3 }));",
  'a node': 'await (await node({})).stop();',
  'stores in two threads': `if (isMainThread) [1, 2].map(() => new Worker(__filename));
    else await use(await open('a' + threadId));`,
  'a store after one with a forced kernel': `await use(await open('a', { kernel: 'portable' }));
    await use(await open('b'));`,
};

for (const [name, program] of Object.entries(warning)) {
  test(`one warning with the fix: ${name}`, () => {
    const warnings = warningsOf(program);
    assert.is(warnings.length, 1, warnings.join('\n'));
    assert.match(warnings[0] ?? '', /^\[THEMIS_ADDON_MISSING\].*without its addon.*C\+\+ compiler/);
  });
}

const silent = {
  'a forced kernel': "await use(await open('a', { kernel: 'portable' }));",
  'a store in memory': 'await use(await openMemory());',
  'a client of a portable node': `const running = await node({ kernel: 'portable' });
    await use(await connect(running.address, { insecure: true }));
    await running.stop();`,
};

for (const [name, program] of Object.entries(silent)) {
  test(`no warning: ${name}`, () => assert.equal(warningsOf(program), []));
}

testAddon('no warning: the addon is there', () => {
  const installed = installation();
  const prebuilds = join(installed, 'prebuilds', `${process.platform}-${process.arch}`);
  mkdirSync(prebuilds, { recursive: true });
  cpSync(addonFile ?? '', join(prebuilds, 'themis.node'));
  assert.equal(warningsOf("await use(await open('a'));", installed), []);
});

test.run();
