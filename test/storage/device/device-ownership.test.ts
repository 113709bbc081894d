/** Two copies of a data folder in memory, where they look like snapshots of one another. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { type FileSystem, seededRandom, writeSmallFile } from '../../../src/runtime/io/index.ts';
import { takeOverDevices } from '../../../src/storage/device/index.ts';
import { crashPointOperations } from '../../doubles/file-system-faulty.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../../doubles/index.ts';
import {
  append,
  clusterId,
  disk,
  FolderLocks,
  kernel,
  nodeId,
  openSet,
  readBack,
} from './device-fixture.ts';

const bytes = 5_000;
const first = { blob: 2 ** 32 + 1, stripe: 0, number: 0 };
const second = { ...first, blob: first.blob + 1 };
const refused = 'THEMIS_FOLDER_FOREIGN';

async function written(fs: FileSystem) {
  const opened = await openSet(fs);
  await opened.set.startGeneration(0);
  assert.is(await append(opened.set, 0, first, bytes), null);
  return opened;
}

async function closedStore(): Promise<MemoryFileSystem> {
  const fs = disk();
  await (await written(fs)).set.close();
  return fs;
}

function copyFolder(fs: MemoryFileSystem): void {
  fs.makeDirectory('/copy');
  writeSmallFile(fs, '/copy/devices', fs.bytesOf('/data/devices'));
  for (const path of ['/copy', '/']) fs.syncDirectory(path);
}

/** `right` if the folder opens with its first fragment, or the code of the refusal. */
async function outcomeOf(source: MemoryFileSystem, directory: string) {
  const fs = source.clone();
  return openSet(fs, { directory }).then(async ({ set }) => {
    const read = readBack(fs, set, first, bytes);
    await set.close();
    return read;
  }, codeOf);
}

function takeOver(fileSystem: FileSystem, directory: string) {
  const request = { directory, clusterId, nodeId, paths: [], lockFolder: new FolderLocks().lock };
  return takeOverDevices({ fileSystem, kernel }, request);
}

/** The states that a power cut may leave after each call of the work. */
async function cutsOf(fs: MemoryFileSystem, work: (files: FileSystem) => Promise<unknown>) {
  const random = seededRandom(1).stream('cuts');
  const cuts: MemoryFileSystem[] = [];
  const files = new FaultyFileSystem(fs, {
    onCall: ({ operation }, phase) => {
      if (phase === 'before' || operation === 'open') return;
      if (crashPointOperations.includes(operation)) cuts.push(fs.crash({ random }));
    },
  });
  await work(files);
  return cuts;
}

function deviceFiles(fs: MemoryFileSystem): string[] {
  const paths = fs.paths().filter((path) => path.startsWith('/dev/'));
  return paths.map((path) => {
    const content = fs.bytesOf(path);
    return `${path} ${kernel.crc32c(content, 0, content.length, 0)}`;
  });
}

test('a snapshot beside its original is refused, and changes nothing on the devices', async () => {
  const fs = await closedStore();
  copyFolder(fs);
  const before = deviceFiles(fs);
  for (const acceptLoss of [false, true]) {
    assert.is(await openSet(fs, { directory: '/copy', acceptLoss }).catch(codeOf), refused);
  }
  assert.equal(deviceFiles(fs), before);
  fs.removeTree('/data');
  assert.is(await outcomeOf(fs, '/copy'), 'right', 'alone, it is the store at another mount point');
});

for (const end of ['close', 'probe interval'] as const) {
  test(`a rollback to a snapshot of the open store is refused after a ${end}`, async () => {
    const fs = disk();
    const { set, clock } = await written(fs);
    const snapshot = fs.clone();
    await append(set, 0, second, bytes);
    if (end === 'close') await set.close();
    else clock.advance(limits.deviceWatchMs);
    await new Promise(setImmediate);
    const cut = fs.crash('drop-unsynced');
    await set.close();
    assert.is(await outcomeOf(cut, '/data'), 'right');
    cut.restoreStale('/data/devices', snapshot);
    assert.is(await outcomeOf(cut, '/data'), refused);
    const accepted = await openSet(cut, { acceptLoss: true });
    assert.ok(accepted.set.isKept(second.blob));
    await accepted.set.close();
  });
}

test('no power cut in an open or a close locks the owner out', async () => {
  const fs = await closedStore();
  const cuts = await cutsOf(fs, async (files) => (await openSet(files)).set.close());
  assert.ok(cuts.length > 10);
  for (const cut of cuts) assert.is(await outcomeOf(cut, '/data'), 'right');
});

test('a power cut in a takeover leaves at most one owner, and can be repeated', async () => {
  const fs = await closedStore();
  copyFolder(fs);
  const ownersOf = async (state: MemoryFileSystem) => {
    const owners: string[] = [];
    for (const one of ['/data', '/copy'])
      if ((await outcomeOf(state, one)) === 'right') owners.push(one);
    return owners.join();
  };
  const seen = new Set<string>();
  for (const cut of await cutsOf(fs, (files) => takeOver(files, '/copy'))) {
    seen.add(await ownersOf(cut));
    for (const directory of ['/data', '/copy']) {
      const again = cut.clone();
      await takeOver(again, directory);
      assert.is(await ownersOf(again.crash('drop-unsynced')), directory);
    }
  }
  assert.equal([...seen].sort(), ['', '/copy', '/data']);
});

for (const [name, isAway] of [
  ['a copy whose devices are mounted later', true],
  ['the copy of a node', false],
] as const) {
  test(`${name} has them as failed, and changes nothing there`, async () => {
    const fs = await closedStore();
    copyFolder(fs);
    const before = deviceFiles(fs);
    if (isAway) fs.rename('/dev', '/away');
    const { set } = await openSet(fs, {
      directory: '/copy',
      ...(!isAway && { user: 'node' }),
    });
    if (isAway) fs.rename('/away', '/dev');
    await set.probe();
    await set.startGeneration(0);
    assert.is(await append(set, 0, second, bytes), 'THEMIS_DEVICE_FAILED');
    for (const { why } of set.devices) assert.match(why, 'themis device take-over --dir /copy');
    await set.close();
    assert.equal(deviceFiles(fs), before);
  });
}

test('devices without a record keep all earlier blobs', async () => {
  const fs = await closedStore();
  for (const device of ['a', 'b']) fs.unlink(`/dev/${device}/owner`);
  const kept = async () => {
    const { set } = await openSet(fs);
    await set.close();
    return [first.blob, second.blob, 2 * 2 ** 32 + 1].filter((blob) => set.isKept(blob));
  };
  assert.equal(await kept(), [first.blob, second.blob]);
  assert.equal(await kept(), [first.blob, second.blob], 'also at the next open');
  await takeOver(fs, '/data');
  assert.equal(await kept(), []);
});

test('a flipped bit in a record admits no copy, and the owner repairs it', async () => {
  const fs = await closedStore();
  copyFolder(fs);
  const records = ['/dev/a/owner', '/dev/b/owner'];
  for (const path of records) fs.flipBit(path, 30, 0);
  assert.is(await outcomeOf(fs, '/copy'), refused);
  const repairs: string[] = [];
  for (let opens = 0; opens < 2; opens++) {
    await (await openSet(fs, { repaired: ({ path }) => repairs.push(path) })).set.close();
  }
  assert.equal(repairs, records);
});

test.run();
