/** The space of a folder is that of what it leads to. */

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { KiB } from '../../../../src/runtime/base/index.ts';
import { folderBytes, nodeHostMeter } from '../../../../src/runtime/io/index.ts';
import { eventually } from '../../../deploy/eventually.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

test('what lies behind links counts, and everything once', async () => {
  const folder = temporaryFolder();
  const [drive, store] = [join(folder, 'drive'), join(folder, 'store')];
  for (const path of [drive, store]) fs.mkdirSync(path);
  fs.writeFileSync(join(drive, 'data'), Buffer.alloc(256 * KiB, 1));
  fs.linkSync(join(drive, 'data'), join(drive, 'second name'));
  fs.symlinkSync(drive, join(store, 'node-1'));
  fs.symlinkSync(store, join(store, 'loop'));
  fs.symlinkSync(join(folder, 'nothing'), join(store, 'broken'));
  const bytes = await folderBytes(store);
  assert.ok(bytes >= 256 * KiB && bytes < 300 * KiB, `${bytes} bytes`);
  fs.symlinkSync(store, join(folder, 'link'));
  assert.is(await folderBytes(join(folder, 'link')), bytes);
  assert.is(await folderBytes(join(folder, 'nothing')), 0);
  fs.mkdirSync(join(store, 'lost'));
  fs.writeFileSync(join(store, 'lost', 'old'), Buffer.alloc(65_536, 1));
  assert.is((await nodeHostMeter().usage(store)).dataBytes, bytes);
});

test('the capacity report, which the console shows, has what du finds', async () => {
  const folder = temporaryFolder();
  const db = await open(folder, { computeThreads: 1 });
  const du = (path: string) => 1024 * Number.parseInt(`${execFileSync('du', ['-sk', path])}`, 10);
  try {
    fs.mkdirSync(join(folder, 'lost/1/log'), { recursive: true });
    fs.writeFileSync(join(folder, 'lost/1/log/old'), Buffer.alloc(100_000, 1));
    await db.put('a', '1');
    // The log prepares files in the background.
    await eventually(async () => {
      const [own] = (await db.capacity()).nodes;
      assert.is(own?.folderBytes, du(folder));
      assert.is(own?.dataBytes, du(folder) - du(`${folder}/log`) - du(`${folder}/lost`));
    });
  } finally {
    await db.close();
  }
});

test.run();
