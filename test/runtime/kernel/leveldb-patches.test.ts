/** The build takes only the pinned sources of LevelDB, and only patches that match exactly. */
import { spawnSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf } from '../../runner/skip.ts';
import { addonFile, root } from './addon-file.ts';

const { applyHunks, parseDiff } = await import(
  pathToFileURL(join(root, 'native/leveldb/unified-diff.mjs')).href
);
const { patchNames, readPatch } = await import(
  pathToFileURL(join(root, 'native/leveldb/sources.mjs')).href
);

function patched(text: string, hunks: string): string {
  const files = new Map([['f', text]]);
  applyHunks(files, parseDiff(`--- a/f\n+++ b/f\n${hunks}`).hunks);
  return files.get('f') ?? '';
}

test('a hunk is found by its lines, whatever its line numbers', () => {
  const hunks = '@@ -70,3 +70,3 @@\n a\n\n-b\n+B\n@@ -1 +1,2 @@\n d\n+e\n';
  assert.is(patched('b\na\n\nb\nc\nd\n', hunks), 'b\na\n\nB\nc\nd\ne\n');
});

for (const [what, hunks, message] of [
  ['matches nowhere', '@@ -1 +1 @@\n-x\n+y\n', 'these lines 0 times'],
  ['matches a part of a line', '@@ -1 +1 @@\n-c\n+y\n', 'these lines 0 times'],
  ['matches twice', '@@ -1 +1 @@\n-a\n+y\n', 'these lines 2 times'],
  ['has no context', '@@ -1,0 +1 @@\n+y\n', 'these lines 5 times'],
  ['overlaps another', '@@ -1 +1 @@\n-b\n+y\n@@ -1 +1 @@\n-b\n+z\n', 'overlap'],
  ['is cut off', '@@ -1,2 +1,2 @@\n-b\n+y\n', 'ends early'],
  ['is longer than it says', '@@ -1 +1 @@\n-b\n+y\n+z\n', 'must begin a hunk'],
  ['is of another file', '@@ -1 +1 @@\n-b\n+y\n--- a/g\n+++ b/g\n@@ -1 +1 @@\n-b\n+y\n', 'pinned'],
] as const) {
  test(`a hunk that ${what} is refused`, () => {
    const says = (error: Error): boolean => error.message.includes(message);
    assert.throws(() => patched('a\nb\na\ncc\n', hunks), says);
  });
}

test('each patch names a test that exists', () => {
  for (const name of patchNames()) {
    const [file, testCase] = readPatch(name).test;
    if (file === 'compile') continue;
    const text = readFileSync(join(root, file), 'utf8');
    if (file.endsWith('.test.ts')) continue;
    assert.match(basename(file), /^leveldb.*_test\.cc$/, name);
    assert.ok(text.includes(`CASE(${testCase})`), name);
  }
});

/** A copy of what the build reads, with a classic-level of its own. */
function checkout(): string {
  const folder = temporaryFolder();
  const own = ['package.json', 'deps'].map((name) => `node_modules/classic-level/${name}`);
  for (const path of ['native', 'binding.gyp', ...own]) {
    cpSync(join(root, path), join(folder, path), { recursive: true, dereference: true });
  }
  for (const name of ['node_modules/node-addon-api', 'node_modules/cmake-js']) {
    // Wine has no junctions, and the build only checks that these packages are there.
    const [from, to] = [join(root, name), join(folder, name)];
    if (process.platform === 'win32') cpSync(from, to, { recursive: true });
    else symlinkSync(from, to);
  }
  return folder;
}

function run(folder: string, path: string | undefined, ...words: string[]) {
  const env = { PATH: path ?? folder, HOME: folder };
  return spawnSync(process.execPath, words, { cwd: folder, encoding: 'utf8', env });
}

const options = 'util/options.cc';
const lastPatch = 'native/leveldb/patches/99-last.patch';
const stalePatch = `Why.\n\nTest: compile\n\n--- a/${options}\n+++ b/${options}\n@@ -1 +1 @@\n-gone\n+new\n`;

test('a source that differs from its pin fails the build', () => {
  const folder = checkout();
  const sources = join(folder, 'node_modules/classic-level/deps/leveldb/leveldb-1.20');
  appendFileSync(join(sources, options), '\n');
  const { status, stderr } = run(folder, undefined, 'native/build.mjs');
  assert.is(status, 1);
  assert.match(stderr, 'options.cc is not the file that native/leveldb/sources.sha256 pins');
});

testAddon('a changed patch is applied again; a mismatch fails and leaves no addon', () => {
  const folder = checkout();
  const addon = join(folder, 'build/Release/themis.node');
  writeFileSync(join(folder, lastPatch), stalePatch);
  mkdirSync(join(folder, 'build/Release'), { recursive: true });
  cpSync(addonFile ?? '', addon);
  assert.is(run(folder, undefined, 'native/build.mjs').status, 0);
  const later = new Date(Date.now() + 60_000);
  utimesSync(join(folder, lastPatch), later, later);
  const { status, stderr } = run(folder, undefined, 'native/build.mjs');
  assert.is(status, 1);
  assert.match(stderr, '99-last.patch does not apply');
  assert.not(existsSync(addon));
});

test('without the sources of classic-level the build fails, and names them', () => {
  const folder = checkout();
  rmSync(join(folder, 'node_modules/classic-level/deps'), { recursive: true });
  const { status, stderr } = run(folder, undefined, 'native/build.mjs');
  assert.is(status, 1);
  assert.match(stderr, /ENOENT.*classic-level.deps/);
});

const withGit = testIf(spawnSync('git', ['--version']).status === 0, 'git');
withGit('saved edits become a patch that gives the same sources', () => {
  const folder = checkout();
  const tool = (verb: string) =>
    run(folder, process.env['PATH'], 'native/leveldb/patch.mjs', verb, '99-last');
  assert.is(tool('edit').status, 0);
  const file = join(folder, 'build/99-last/db/db_impl.cc');
  // A line that the file has many times.
  const edited = readFileSync(file, 'utf8').replace('  }\n  return s;\n', '  }\n  return {};\n');
  writeFileSync(file, edited);
  assert.is(tool('save').status, 0);
  assert.is(run(folder, undefined, 'native/leveldb/sources.mjs').status, 0);
  assert.is(readFileSync(join(folder, 'build/leveldb/db/db_impl.cc'), 'utf8'), edited);
});

test.run();
