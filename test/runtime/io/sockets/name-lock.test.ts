/** A claim excludes others on the folder, whatever path they name it by. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { claimFolder } from '../../../../src/runtime/io/sockets/name-lock.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { testLinux } from '../../../runner/skip.ts';

testLinux('a folder is claimed once, until it is released', async () => {
  const root = temporaryFolder();
  const [folder, alias, another] = ['a', 'b', 'c'].map((name) => join(root, name)) as [
    string,
    string,
    string,
  ];
  mkdirSync(folder);
  mkdirSync(another);
  symlinkSync(folder, alias);
  const release = await claimFolder(folder);
  assert.is(await claimFolder(alias), null);
  await (await claimFolder(another))?.();
  await release?.();
  const again = await claimFolder(alias);
  assert.is.not(again, null);
  await again?.();
});

test.run();
