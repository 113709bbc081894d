/** The space of a folder is that of what it leads to. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB } from '../../../../src/runtime/base/index.js';
import { folderBytes, nodeHostMeter } from '../../../../src/runtime/io/index.js';
import { temporaryFolder } from '../../../fixtures/temporary-folder.js';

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
  assert.is(await nodeHostMeter().dataBytes(store), bytes);
});

test.run();
