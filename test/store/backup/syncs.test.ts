/** A backup's syncs leave the event loop free, and suit a network share. */
import { randomBytes } from 'node:crypto';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/api/database/index.ts';
import { codeOf, MiB } from '../../../src/runtime/base/index.ts';
import { SystemError } from '../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const { fsync, fsyncSync, fdatasyncSync } = fs;
const large = 'large'.padEnd(2 * MiB);

function replaceCalls(calls: object): void {
  Object.assign(fs, calls);
  syncBuiltinESMExports();
}

/** Updates a backup with these calls of `fs` in the main thread, and checks its contents. */
async function updateBackupWith(calls: object): Promise<void> {
  const root = temporaryFolder();
  const db = await open(`${root}/source`);
  try {
    // Without this, the update would outgrow the backup, and create a store to rewrite it.
    await db.put('ballast', randomBytes(MiB), { valueEncoding: 'buffer' });
    await db.backup(`${root}/backup`);
    await db.put('key', large);
    replaceCalls(calls);
    await db.backup(`${root}/backup`);
  } finally {
    replaceCalls({ fsync, fsyncSync, fdatasyncSync });
    await db.close();
  }
  const copy = await open(`${root}/backup`, { readOnly: true });
  assert.ok((await copy.get('key').finally(() => copy.close())) === large);
}

function failingSync(kind: 'folder' | 'file', code: 'EINVAL' | 'EIO') {
  return (descriptor: number, callback: fs.NoParamCallback): void => {
    const found = fs.fstatSync(descriptor).isDirectory() ? 'folder' : 'file';
    if (found === kind) callback(new SystemError(code, 'fsync', kind));
    else fsync(descriptor, callback);
  };
}

test('the update of a backup syncs nothing on the event loop', async () => {
  let syncs = 0;
  const count = () => syncs++;
  await updateBackupWith({ fsyncSync: count, fdatasyncSync: count });
  assert.is(syncs, 0);
});

for (const [kind, code, failure] of [
  ['folder', 'EINVAL', undefined],
  ['folder', 'EIO', 'THEMIS_IO'],
  ['file', 'EINVAL', 'THEMIS_IO'],
] as const) {
  test(`${code} from the sync of a ${kind} gives ${failure ?? 'a backup'}`, async () => {
    const calls = { fsync: failingSync(kind, code) };
    assert.is(await updateBackupWith(calls).catch((error) => codeOf(error) ?? error), failure);
  });
}

test.run();
