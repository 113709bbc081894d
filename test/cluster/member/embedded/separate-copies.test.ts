/** One node folder is that of a copy of the store that was written separately. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KiB } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import {
  bytes,
  type ClusterDisk,
  clusterOptions,
  newDisk,
  openWithMovingStates,
} from '../../../worlds/embedded.ts';

const options = clusterOptions({ segmentBytes: 64 * KiB });
const folder = '/cluster/node-1';

async function write(disk: ClusterDisk, prefix: string, count: number): Promise<void> {
  const store = await openWithMovingStates(disk, options);
  for (let i = 0; i < count; i++) await store.put(bytes(`${prefix}${i}`), bytes('1'));
  await store.close();
}

async function mixed(copyPuts: number, copyOpens: number): Promise<ClusterDisk> {
  const own = newDisk();
  await write(own, 'base', 2);
  const copy = { fileSystem: own.fileSystem.clone(), stores: own.stores.crashed((_, all) => all) };
  await write(own, 'mine', 6);
  for (let i = 0; i < copyOpens; i++) await write(copy, 'copy', copyPuts);
  const isInside = (path: string) => path.startsWith(`${folder}/`);
  for (const path of own.fileSystem.paths().filter(isInside)) own.fileSystem.unlink(path);
  for (const path of copy.fileSystem.paths().filter(isInside)) {
    const contents = copy.fileSystem.bytesOf(path);
    const file = own.fileSystem.open(path, { access: 'read-write', create: true });
    file.write(contents, 0, contents.length, 0);
    file.close();
  }
  own.stores.putBackBelow(folder, copy.stores);
  return own;
}

for (const copyPuts of [3, 9]) {
  test(`a copy with ${copyPuts} puts is named, and nothing is lost without it`, async () => {
    const disk = await mixed(copyPuts, 1);
    const refusal = await openWithMovingStates(disk, options).catch((error) => error);
    assert.is(refusal.code, 'THEMIS_FOLDER_FOREIGN');
    assert.match(refusal.message, /^\/cluster\/node-1 has other writes than \S+-2 and \S+-3/);
    disk.fileSystem.removeTree(folder);
    disk.stores.removeBelow(folder);
    const store = await openWithMovingStates(disk, options);
    assert.equal(await store.hasMany([bytes('mine5'), bytes('copy0')]), [true, false]);
    await store.close();
  });
}

test('the refusal that calls the right nodes older copies warns of that case', async () => {
  const refusal = await openWithMovingStates(await mixed(1, 3), options).catch((error) => error);
  assert.is(refusal.code, 'THEMIS_UNAVAILABLE');
  assert.match(refusal.message, /opened separately makes the right folders look old/);
});

test.after(keepProcessAlive());
test.run();
