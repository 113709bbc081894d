/** Devices that come and go while the store is open, and what the table remembers of them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { readTable } from '../../../src/storage/device/device-table.ts';
import { listLength } from '../../../src/storage/device/fragment-list.ts';
import type { DeviceSet, DeviceThreads } from '../../../src/storage/device/index.ts';
import { decodeVolumeIndex } from '../../../src/storage/device/volume-index.ts';
import { FaultyFileSystem } from '../../doubles/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import {
  append,
  directory,
  disk,
  FolderLocks,
  inlineThreads,
  kernel,
  openSet,
  readBack,
} from './device-fixture.ts';

const name = { blob: 2 ** 32 + 1, stripe: 0, number: 1 };
const bytes = 28_000;

test('a device is added, replaced at another path, given another role, and removed', async () => {
  const fs = disk();
  const { set } = await openSet(fs);
  await set.startGeneration(0);
  await append(set, 0, name, bytes);
  const seen: string[] = [];
  set.listener = {
    deviceChanged: ({ number, state, role }) => seen.push(`${number} ${state} ${role}`),
  };
  const added = await set.addDevice('/dev/c', 'spare');
  assert.is(added.number, 2);
  const replacing = await set.replaceDevice(0, '/dev/d');
  assert.is(replacing.state, 'rebuilding');
  assert.equal(
    set.devices.map(({ path }) => path),
    ['/dev/d', '/dev/b', '/dev/c'],
  );
  assert.is(set.locate(name.blob, 0, 1), null);
  set.setRole(2, 'active');
  await set.removeDevice(1);
  await set.idle();
  const table = readTable(fs, directory, kernel);
  const rows = table.kind === 'valid' ? table.value.rows : [];
  assert.equal(
    rows.map(({ number, role, isRebuilding, path }) => `${number} ${role} ${isRebuilding} ${path}`),
    ['2 active false /dev/c', '3 active true /dev/d'],
  );
  assert.equal(seen, [
    '2 healthy spare',
    '3 rebuilding active',
    '2 healthy active',
    '1 healthy active',
  ]);
  await set.close();
});

const departures: Record<string, (set: DeviceSet) => Promise<unknown>> = {
  removed: (set) => set.removeDevice(0),
  replaced: (set) => set.replaceDevice(0, '/dev/c'),
};

for (const [how, depart] of Object.entries(departures)) {
  test(`a ${how} device keeps its index, and returns with its fragments`, async () => {
    const fs = disk();
    const names = [0, 1, 2].map((stripe) => ({ ...name, stripe }));
    const first = await openSet(fs);
    await first.set.startGeneration(0);
    for (const one of names) await append(first.set, 0, one, bytes);
    await depart(first.set);
    await first.set.close();
    const index = decodeVolumeIndex(kernel, fs.bytesOf('/dev/a/volumes/00000001.index'));
    assert.is(index && listLength(index.rows), names.length);

    const { set } = await openSet(fs);
    await set.idle();
    for (const one of names) assert.is(readBack(fs, set, one, bytes), 'right');
    await set.close();
  });
}

test('one that is added before the first blob displaces none that were there', async () => {
  const fs = disk();
  const parts = { paths: null, defaultPaths: ['/dev/a', '/dev/b'] };
  const first = await openSet(fs, parts);
  await first.set.addDevice('/dev/c', 'active');
  await first.set.close();
  const second = await openSet(fs, parts);
  assert.equal(second.set.devices.map(({ path, state }) => `${path} ${state}`).sort(), [
    '/dev/a healthy',
    '/dev/b healthy',
    '/dev/c healthy',
  ]);
  await second.set.close();
});

test('one that was replaced is remembered until its folder has another device', async () => {
  const fs = disk();
  const parts = { paths: ['/dev/a', '/dev/b'], spares: ['/dev/c'] };
  const first = await openSet(fs, parts);
  await first.set.startGeneration(0);
  first.set.setRole(2, 'active');
  first.set.setRole(0, 'replaced');
  await first.set.removeDevice(0);
  await first.set.close();
  const rowsOf = (): string[] => {
    const table = readTable(fs, directory, kernel);
    const rows = table.kind === 'valid' ? table.value.rows : [];
    return rows.map(({ number, role, path }) => `${number} ${role} ${path}`);
  };
  assert.equal(rowsOf(), ['1 active /dev/b', '2 active /dev/c', '0 replaced /dev/a']);
  for (const name of fs.list('/dev/a')) fs.removeTree(`/dev/a/${name}`);
  fs.open('/dev/a/strange', { access: 'read-write', create: true }).close();
  const second = await openSet(fs, parts);
  assert.equal(
    second.set.devices.map(({ path }) => path),
    ['/dev/b', '/dev/c'],
    'it opens, whatever is there now',
  );
  await second.set.close();
  fs.unlink('/dev/a/strange');
  const third = await openSet(fs, parts);
  assert.is(third.set.devices.length, 2, 'an empty folder is not used without being asked');
  await third.set.addDevice('/dev/a', 'active');
  assert.equal(rowsOf(), ['1 active /dev/b', '2 active /dev/c', '3 active /dev/a']);
  await third.set.close();
});

test('only an empty folder is added', async () => {
  const fs = disk();
  const { set } = await openSet(fs);
  await set.startGeneration(0);
  assert.is(await codeOfFailure(set.addDevice('/dev/a', 'active')), 'THEMIS_DEVICE_DUPLICATE');
  fs.makeDirectory('/dev/full');
  fs.open('/dev/full/file', { access: 'read-write', create: true }).close();
  assert.is(await codeOfFailure(set.addDevice('/dev/full', 'active')), 'THEMIS_FOLDER_INVALID');
  assert.is(await codeOfFailure(set.addDevice('/no/where', 'active')), 'THEMIS_DEVICE_FAILED');
  await set.removeDevice(1);
  assert.is(await codeOfFailure(set.addDevice('/dev/b', 'active')), 'THEMIS_DEVICE_DUPLICATE');
  assert.is(set.devices.length, 1);
  await set.close();
});

test('a device that failed is remembered as not whole', async () => {
  const fs = disk();
  const first = await openSet(fs);
  await first.set.startGeneration(0);
  await append(first.set, 0, name, bytes);
  first.set.reportFault(0, Object.assign(new RangeError('x'), { code: 'EIO' }));
  await first.set.close();
  const second = await openSet(fs);
  assert.is(second.set.devices[0]?.state, 'rebuilding');
  assert.is(readBack(fs, second.set, name, bytes), 'right');
  second.set.endRebuild(0);
  await second.set.close();
  const third = await openSet(fs);
  assert.is(third.set.devices[0]?.state, 'healthy');
  await third.set.close();
});

test('a session whose table cannot be written is none; the next has a higher number', async () => {
  const fs = disk();
  const faulty = new FaultyFileSystem(fs);
  const { set } = await openSet(faulty);
  faulty.inject({ operation: 'write', path: '/data/devices', error: 'ENOSPC' });
  assert.is(await codeOfFailure(set.startGeneration(0)), 'THEMIS_DISK_FULL');
  faulty.inject({ operation: 'write', path: '/data/devices', error: 'EIO' });
  assert.is(await codeOfFailure(set.startGeneration(0)), 'THEMIS_DEVICE_FAILED');
  assert.is((await set.startGeneration(0)).generation, 3);
  await set.close();
});

test('a folder on a full drive becomes a device once there is space', async () => {
  const fs = disk();
  const faulty = new FaultyFileSystem(fs);
  const { set } = await openSet(faulty);
  faulty.inject({ operation: 'write', path: '/dev/b', error: 'ENOSPC' });
  await set.startGeneration(0);
  assert.ok(set.devices[1]?.isFull);
  await set.probe();
  await set.idle();
  assert.ok(set.devices.every(({ state, isWritable }) => state === 'healthy' && isWritable));
  const table = readTable(fs, directory, kernel);
  assert.is(table.kind === 'valid' && table.value.rows.length, 2);
  faulty.inject({ operation: 'write', path: '/dev/c', error: 'ENOSPC' });
  assert.is(await codeOfFailure(set.addDevice('/dev/c', 'active')), 'THEMIS_DEVICE_FULL');
  await set.addDevice('/dev/c', 'active');
  await set.close();
});

test('a folder that another engine has is neither added nor a replacement', async () => {
  const fs = disk();
  const locks = new FolderLocks();
  const { set } = await openSet(fs, { lockFolder: locks.lock });
  await set.startGeneration(0);
  fs.makeDirectory('/dev/empty');
  locks.elsewhere.add('/dev/empty');
  assert.is(await codeOfFailure(set.addDevice('/dev/empty', 'active')), 'LEVEL_LOCKED');
  assert.is(await codeOfFailure(set.replaceDevice(0, '/dev/empty')), 'LEVEL_LOCKED');
  assert.equal(fs.list('/dev/empty'), []);
  // A device of the other engine: nobody is told to empty it.
  const other = await openSet(fs, { directory: '/other', paths: ['/dev/c'] });
  fs.makeDirectory('/other');
  await other.set.startGeneration(0);
  locks.elsewhere.add('/dev/c');
  assert.is(await codeOfFailure(set.addDevice('/dev/c', 'active')), 'LEVEL_LOCKED');
  locks.elsewhere.clear();
  assert.is(await codeOfFailure(set.addDevice('/dev/c', 'active')), 'THEMIS_DEVICE_DUPLICATE');
  assert.equal([...locks.taken], ['/dev/a', '/dev/b'], 'what was refused is not kept');
  assert.is((await set.replaceDevice(0, '/dev/empty')).state, 'rebuilding');
  assert.equal([...locks.taken], ['/dev/b', '/dev/empty']);
  await other.set.close();
  await set.close();
});

test('locks come and go with their devices', async () => {
  const fs = disk();
  const locks = new FolderLocks();
  const { set } = await openSet(fs, { lockFolder: locks.lock });
  assert.is(locks.taken.size, 0, 'no device was made yet');
  await set.startGeneration(0);
  assert.equal([...locks.taken], ['/dev/a', '/dev/b']);
  await set.addDevice('/dev/c', 'spare');
  await set.addDevice('/data/device-0', 'spare');
  await set.removeDevice(0);
  assert.equal([...locks.taken], ['/dev/b', '/dev/c']);
  await set.close();
  assert.is(locks.taken.size, 0);
});

test('the lock goes with its device, found at an open or not made after all', async () => {
  const fs = disk();
  const first = await openSet(fs);
  await first.set.startGeneration(0);
  await first.set.close();
  const locks = new FolderLocks();
  const faulty = new FaultyFileSystem(fs);
  const { set } = await openSet(faulty, { lockFolder: locks.lock });
  await set.removeDevice(0);
  assert.equal([...locks.taken], ['/dev/b']);
  faulty.inject({ operation: 'write', path: '/dev/c/device', error: 'EIO' });
  assert.is(await codeOfFailure(set.addDevice('/dev/c', 'active')), 'THEMIS_DEVICE_FAILED');
  assert.equal([...locks.taken], ['/dev/b']);
  await set.close();
});

test('closing waits for a device that is being made, and gives it back after that', async () => {
  const fs = disk();
  const locks = new FolderLocks();
  const threads = inlineThreads(fs);
  let go = (): void => assert.unreachable('nothing is made yet');
  const held: DeviceThreads = {
    run: async (task, argument) => {
      if (task === 'initialize') {
        await new Promise<void>((resolve) => {
          go = resolve;
        });
      }
      return threads.run(task, argument);
    },
  };
  const { set } = await openSet(fs, { lockFolder: locks.lock, threads: held, paths: ['/dev/a'] });
  const added = codeOfFailure(set.startGeneration(0));
  const close = set.close();
  for (let i = 0; i < 100; i++) await Promise.resolve();
  assert.equal([...locks.taken], ['/dev/a'], 'its folder is about to be written');
  go();
  await close;
  assert.is(locks.taken.size, 0);
  assert.is(await added, 'none');
});

test.run();
