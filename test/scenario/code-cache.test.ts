/** The loader of the bundle runs the code that is on disk, whatever its cache holds. */
import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { packageFolder } from '../../src/runtime/io/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

/** A package with the loader and one module. */
function tinyPackage() {
  const root = temporaryFolder();
  const [bundle, cache] = [join(root, 'bundle'), join(root, 'cache')];
  fs.mkdirSync(bundle);
  fs.copyFileSync(join(packageFolder, 'scripts/code-cache.cjs'), join(bundle, 'code-cache.cjs'));
  const main = `const loaded = require('./code-cache.cjs').load(require.resolve('./word.cjs'));
    process.stdout.write(loaded === require('./word.cjs') ? loaded() : 'loaded twice');`;
  fs.writeFileSync(join(bundle, 'main.cjs'), main);
  const write = (word: string) =>
    fs.writeFileSync(join(bundle, 'word.cjs'), `module.exports = () => '${word}';`);
  write('apple');
  const run = (...flags: string[]) =>
    execFileSync(process.execPath, [...flags, join(bundle, 'main.cjs')]).toString();
  return { cache, write, run };
}

test('a cache is used until its source changes or its bytes are damaged', () => {
  const { cache, write, run } = tinyPackage();
  assert.equal([run(), run()], ['apple', 'apple']);
  const file = join(cache, fs.readdirSync(cache, { recursive: true, encoding: 'utf8' })[1] ?? '');
  fs.utimesSync(file, 0, 0);
  assert.equal([run(), fs.statSync(file).mtimeMs], ['apple', 0]);
  // V8 itself would accept both: it compares only the length of the source.
  write('melon');
  assert.is(run(), 'melon');
  const saved = fs.readFileSync(file, 'latin1');
  assert.match(saved, 'melon');
  fs.writeFileSync(file, saved.replace('melon', 'lemon'), 'latin1');
  assert.is(run(), 'melon');
  fs.truncateSync(file, 0);
  assert.is(run(), 'melon');
});

test('a cache that cannot be written is no error, and old ones are deleted', () => {
  const { cache, run } = tinyPackage();
  fs.writeFileSync(cache, '');
  assert.is(run(), 'apple');
  fs.rmSync(cache);
  for (let age = 1; age <= 9; age++) {
    fs.mkdirSync(join(cache, `${age}`), { recursive: true });
    fs.utimesSync(join(cache, `${age}`), 0, 100 - age);
  }
  assert.is(run(), 'apple');
  const kept = fs.readdirSync(cache).map((name) => name[0]);
  assert.is(kept.sort().join(''), '1234567v');
});

test('only the owner of the package saves a cache, or anyone where users have no ids', () => {
  const { cache, run } = tinyPackage();
  const runWith = (geteuid: string) =>
    run(`--import=data:text/javascript,process.geteuid=${geteuid}`);
  const otherUser = `()=>${(process.geteuid?.() ?? 0) + 1}`;
  assert.equal([runWith(otherUser), fs.existsSync(cache)], ['apple', false]);
  assert.equal([runWith('undefined'), fs.existsSync(cache)], ['apple', true]);
});

test('the package loads when a loader hook supplies the source of CommonJS', () => {
  const urlOf = (code: string) => `data:text/javascript,${encodeURIComponent(code)}`;
  const hook = `import { readFileSync } from 'node:fs';
    export async function load(url, context, next) {
      const loaded = await next(url, context);
      if (loaded.format !== 'commonjs') return loaded;
      return { ...loaded, source: readFileSync(new URL(url)) };
    }`;
  const main = `(await import('node:module')).register(${JSON.stringify(urlOf(hook))});
    process.stdout.write(typeof (await import('./dist/bundle/index.js')).open);`;
  const flags = ['--input-type=module', '--eval', main];
  assert.is(execFileSync(process.execPath, flags, { cwd: packageFolder }).toString(), 'function');
});

test.run();
