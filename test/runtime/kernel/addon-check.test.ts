/**
 * An installation without the addon warns once in a process, in every form that stores data.
 * One whose addon does not load is refused.
 */
// real-time: it runs installed packages in real processes
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { addonFile, root } from './addon-file.ts';

/** A package with the bundle, and with no addon but the given one. */
function installation(addon?: Buffer): string {
  const folder = temporaryFolder();
  for (const name of ['dist/bundle', 'package.json']) {
    cpSync(join(root, name), join(folder, name), { recursive: true });
  }
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'), 'junction');
  if (addon === undefined) return folder;
  const prebuilds = join(folder, 'prebuilds', `${process.platform}-${process.arch}`);
  mkdirSync(prebuilds, { recursive: true });
  writeFileSync(join(prebuilds, 'themis.node'), addon);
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
  const installed = installation(readFileSync(addonFile ?? ''));
  assert.equal(warningsOf("await use(await open('a'));", installed), []);
});

const broken = installation(Buffer.from('no library'));

test('an addon that does not load is refused at each open, before a file is created', () => {
  const program = `const { deepEqual, rejects } = require('node:assert');
    const refusal = {
      code: 'THEMIS_KERNEL_UNAVAILABLE',
      message: /themis\\.node does not load.*kernel: 'portable'/s,
    };
    for (const options of [{}, {}, { shared: true }, { replicas: 3 }, { readOnly: true }]) {
      await rejects(open('a', options), refusal);
    }
    await rejects(node({}), refusal);
    deepEqual(require('node:fs').readdirSync('.'), ['program.cjs']);`;
  assert.equal(warningsOf(program, broken), []);
});

test('an addon that does not load stops no program that needs none', () => {
  assert.equal(warningsOf(Object.values(silent).join('\n'), broken), []);
});

test('the doctor reports an addon that does not load as a failure', () => {
  const words = [join(broken, 'dist/bundle/admin/cli/main.js'), 'doctor'];
  const options = { cwd: temporaryFolder(), encoding: 'utf8' } as const;
  assert.match(spawnSync(process.execPath, words, options).stdout, /FAIL +kernel.*no store opens/s);
});

test.run();
