/** Where this package lies, and its version, wherever the process was started. */
import { readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { packageFolder, packageVersion } from '../../../../src/runtime/io/index.ts';
import { findPackageFolder } from '../../../../src/runtime/io/process/package-folder.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

test('the folder is that of package.json, and the version is its, from another folder, too', () => {
  const text = readFileSync(join(packageFolder, 'package.json'), 'utf8');
  const { name, version } = JSON.parse(text) as { name: string; version: string };
  assert.is(name, 'themis-engine');
  const folder = process.cwd();
  process.chdir(tmpdir());
  try {
    assert.is(packageVersion(), version);
  } finally {
    process.chdir(folder);
  }
});

test('code inside the bundle of an application says how to leave it out', () => {
  const folder = temporaryFolder();
  writeFileSync(join(folder, 'package.json'), '{ "name": "app" }');
  const main = join(folder, 'main.js');
  assert.throws(() => findPackageFolder(main), /bundled into .*main.js.* --external:themis-engine/);
});

test.run();
