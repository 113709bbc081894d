/** Files of version control and file managers make no folder foreign, and stay in it. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore } from '../../../src/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const ignored = ['.gitkeep', '.gitignore', '.DS_Store', '._data'];
const large = 'x'.repeat(100_000);

function folderWith(names: readonly string[], folder = temporaryFolder()): string {
  mkdirSync(folder, { recursive: true });
  for (const name of names) writeFileSync(join(folder, name), '');
  return folder;
}

function assertKept(folder: string): void {
  for (const name of ignored) assert.ok(existsSync(join(folder, name)), `${folder}/${name}`);
}

test('in a store, its devices, its backup and the target of a restore', async () => {
  const [data, device, backup, target] = [0, 1, 2, 3].map(() => folderWith(ignored)) as [
    string,
    string,
    string,
    string,
  ];
  const db = await open(data, { devices: [device], redundancy: 'NONE' });
  await db.put('a', large);
  await db.backup(backup);
  await db.backup(backup);
  await db.close();
  await restore(backup, target);
  const restored = await open(target);
  assert.is(await restored.get('a'), large);
  await restored.close();
  for (const folder of [data, device, backup, target]) assertKept(folder);
});

test('a backup keeps links, pipes and files beside it, also if its swap was cut off', async () => {
  const backup = join(temporaryFolder(), 'backup');
  const db = await open(temporaryFolder());
  await db.backup(backup);
  const names = ['notes', 'dangling', 'self', 'pipe'];
  writeFileSync(join(backup, 'notes'), 'mine');
  symlinkSync('gone', join(backup, 'dangling'));
  symlinkSync('.', join(backup, 'self'));
  execFileSync('mkfifo', [join(backup, 'pipe')]);
  const inodes = () => names.map((name) => lstatSync(join(backup, name)).ino);
  const before = inodes();
  await db.backup(backup);
  assert.equal(inodes(), before);
  const earlier = `${backup}.themis-new/earlier`;
  mkdirSync(earlier, { recursive: true });
  for (const name of names) renameSync(join(backup, name), join(earlier, name));
  await db.backup(backup);
  assert.equal(inodes(), before);
  await restore(backup, temporaryFolder());
  await db.close();
});

test('in a store with replicas, and in the folder of a node that was emptied', async () => {
  const data = folderWith(ignored);
  const node = folderWith(ignored, join(data, 'node-2'));
  const db = await open(data, { replicas: 3 });
  await db.put('a', '1');
  await db.close();
  rmSync(node, { recursive: true });
  folderWith(ignored, node);
  const again = await open(data);
  assert.is(await again.get('a'), '1');
  await again.close();
  assert.not.ok(existsSync(join(node, 'lost')), 'there was nothing to set aside');
  for (const folder of [data, node]) assertKept(folder);
});

test('other files still do', async () => {
  for (const options of [{}, { replicas: 3 }]) {
    const refused = () => open(folderWith(['.env']), options);
    assert.is(await codeOfFailure(refused), 'THEMIS_FOLDER_INVALID');
  }
});

test.run();
