/** Run by native/test/darwin-twin.mjs: the other parts of the suite `darwin` test what they claim to. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { lockFile } from '../../src/runtime/io/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { addonFile } from '../runtime/kernel/addon-file.ts';

const isTwinLoaded = () =>
  readFileSync('/proc/self/maps', 'utf8').includes('/darwin-twin/Release/');

test('the addon stays loaded after the only thread that loaded it has ended', async () => {
  assert.not(isTwinLoaded());
  const program = `require(${JSON.stringify(addonFile)})`;
  assert.equal(await once(new Worker(program, { eval: true }), 'exit'), [0]);
  assert.ok(isTwinLoaded());
});

test('the addon has LevelDB, and none of the calls that only Linux has', () => {
  const addon: object = createRequire(import.meta.url)(addonFile ?? '');
  const names = ['level', 'discard', 'fileLock', 'allocate', 'userQuotas'];
  assert.equal(
    names.filter((name) => name in addon),
    ['level', 'discard'],
  );
});

test('a file is locked by the flags of open, without the addon', () => {
  const path = join(temporaryFolder(), 'LOCK');
  const first = lockFile(path, null);
  assert.equal([first.kind, lockFile(path, null, 'read').kind], ['locked', 'in-use']);
  if (first.kind === 'locked') first.release();
});

test.run();
