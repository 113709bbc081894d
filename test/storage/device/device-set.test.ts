/** The devices of a store as a whole: generations, appends, deletes, what a reopening finds. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../src/runtime/config/index.ts';
import type { DeviceSetDeps } from '../../../src/storage/device/device-set-deps.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../../doubles/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { append, disk, FolderLocks, openSet, readBack } from './device-fixture.ts';

const nameOf = (generation: number, counter: number, stripe = 0, number = 0) => ({
  blob: generation * 2 ** 32 + counter,
  stripe,
  number,
});

test('a store that writes no blob starts no thread and changes no folder', async () => {
  const fs = disk();
  const { set, threads } = await openSet(fs);
  assert.equal(threads.ran, []);
  await set.close();
  assert.equal(fs.paths(), []);
  assert.equal(threads.ran, []);
});

test('what was appended is read back, also after a reopening', async () => {
  const fs = disk();
  const opened = await openSet(fs);
  const { generation } = await opened.set.startGeneration(0);
  assert.is(generation, 1);
  const sizes = [1, 4_095, 4_096, 4_097, 65_536, 65_537, 150_000];
  for (const [i, bytes] of sizes.entries()) {
    assert.is(await append(opened.set, i % 2, nameOf(generation, i), bytes), null);
  }
  const check = (set: typeof opened.set): void => {
    for (const [i, bytes] of sizes.entries()) {
      assert.is(readBack(fs, set, nameOf(generation, i), bytes), 'right');
    }
  };
  check(opened.set);
  await opened.set.close();
  const again = await openSet(fs);
  check(again.set);
  for (const { freeBytes } of again.set.devices) assert.ok(freeBytes > 0, 'room is known at once');
  assert.is((await again.set.startGeneration(0)).generation, 2);
  await again.set.close();
});

function copyFile(fs: MemoryFileSystem, from: string, to: string): void {
  const bytes = fs.bytesOf(from);
  const handle = fs.open(to, { access: 'read-write', create: true });
  handle.write(bytes, 0, bytes.length, 0);
  handle.close();
}

test('a session has a higher number than any table, device, state or fragment knows', async () => {
  const fs = disk();
  const first = await openSet(fs);
  const both = await Promise.all([first.set.startGeneration(0), first.set.startGeneration(0)]);
  assert.is(both[0], both[1], 'one session for an open');
  assert.is(await append(first.set, 0, nameOf(8, 1), 100), null);
  await first.set.close();
  for (const [change, known, expected] of [
    [() => undefined, 0, 9],
    [() => undefined, 11 * 2 ** 32 + 5, 12],
    [() => fs.unlink('/data/devices'), 0, 13],
    [() => fs.removeTree('/dev/b'), 0, 14],
  ] as const) {
    change();
    const { set } = await openSet(fs);
    const { generation, nonce } = await set.startGeneration(known);
    assert.is(generation, expected);
    assert.is(nonce.length, 8);
    await set.close();
  }
});

test('a blob is forgotten with all its fragments, and blobs are listed once', async () => {
  const { set } = await openSet(disk());
  const { generation } = await set.startGeneration(0);
  for (const counter of [1, 2]) {
    for (const [stripe, number] of [
      [0, 0],
      [0, 1],
      [1, 0],
      [1, 1],
    ] as const) {
      assert.is(await append(set, number, nameOf(generation, counter, stripe, number), 500), null);
    }
  }
  const blobs = (): number[] => {
    const found = new Set<number>();
    set.visit(0, limits.fragmentsMax, ({ blob }) => found.add(blob % 2 ** 32));
    return [...found].sort();
  };
  assert.equal(blobs(), [1, 2]);
  set.forgetBlob(nameOf(generation, 1).blob, 2, 2);
  assert.equal(blobs(), [2]);
  const seen: string[] = [];
  for (let cursor: number | null = 0; cursor !== null;) {
    cursor = set.visit(cursor, 3, ({ stripe, number }, place) => {
      seen.push(`${stripe}/${number} on ${place.device}`);
    });
  }
  assert.equal(seen.sort(), ['0/0 on 0', '0/1 on 1', '1/0 on 0', '1/1 on 1']);
  await set.close();
});

/** Two devices with a fragment each, closed. */
async function closedStore(): Promise<MemoryFileSystem> {
  const fs = disk();
  const { set } = await openSet(fs);
  await set.startGeneration(0);
  for (const device of [0, 1]) assert.is(await append(set, device, nameOf(1, device), 500), null);
  await set.close();
  return fs;
}

async function states(fs: MemoryFileSystem, parts: Partial<DeviceSetDeps> = {}): Promise<string> {
  const { set } = await openSet(fs, parts);
  const found = set.devices.map(({ number, state }) => `${number} ${state}`).join(', ');
  const readable = [0, 1].map((device) => readBack(fs, set, nameOf(1, device), 500)).join(' ');
  await set.close();
  return `${found}; ${readable}`;
}

test('devices that are missing, swapped, replaced or older are recognized at an open', async () => {
  const table: readonly (readonly [string, (fs: MemoryFileSystem) => void, string])[] = [
    ['nothing', () => undefined, '0 healthy, 1 healthy; right right'],
    [
      'swapped',
      (fs) => {
        fs.rename('/dev/a', '/x');
        fs.rename('/dev/b', '/dev/a');
        fs.rename('/x', '/dev/b');
      },
      '1 healthy, 0 healthy; right right',
    ],
    ['missing', (fs) => fs.removeTree('/dev/a'), '0 failed, 1 healthy; nowhere right'],
    [
      'emptied',
      (fs) => {
        fs.removeTree('/dev/a');
        fs.makeDirectory('/dev/a');
      },
      '0 failed, 1 healthy; nowhere right',
    ],
    ['no table', (fs) => fs.unlink('/data/devices'), '0 healthy, 1 healthy; right right'],
    [
      'its volumes removed',
      (fs) => fs.removeTree('/dev/a/volumes'),
      '0 rebuilding, 1 healthy; nowhere right',
    ],
    [
      'both copies of its identity damaged',
      (fs) => {
        for (const at of [20, 4_116]) fs.flipBit('/dev/a/device', at, 1);
      },
      '0 failed, 1 healthy; nowhere right',
    ],
  ];
  for (const [what, change, expected] of table) {
    const fs = await closedStore();
    change(fs);
    assert.is(await states(fs), expected, what);
  }
});

test('a device restored from an older copy is rebuilt', async () => {
  const fs = await closedStore();
  const older = fs.clone();
  const { set } = await openSet(fs);
  await set.startGeneration(0);
  await set.close();
  for (const name of ['device', 'volumes/00000001.volume']) {
    fs.restoreStale(`/dev/a/${name}`, older);
  }
  assert.is(await states(fs), '0 rebuilding, 1 healthy; right right');
});

test('a generation that reached the devices but not the table is no newer copy', async () => {
  const fs = await closedStore();
  const { set, threads } = await openSet(fs);
  const cuts: MemoryFileSystem[] = [];
  threads.before = ({ task }) => {
    if (task === 'write-table') cuts.push(fs.crash('drop-unsynced'));
  };
  await set.startGeneration(0);
  await set.close();
  const [cut] = cuts;
  assert.ok(cut);
  assert.is(await states(cut), '0 healthy, 1 healthy; right right');
});

test('devices of others, doubled ones, and folders with other things are refused', async () => {
  const fs = await closedStore();
  const other = new Uint8Array(16).fill(77);
  assert.is(await codeOfFailure(openSet(fs, { nodeId: other })), 'THEMIS_FOLDER_FOREIGN');
  const alien = disk();
  const { set } = await openSet(alien, { clusterId: other });
  await set.startGeneration(0);
  await set.close();
  alien.unlink('/data/devices');
  assert.is(await codeOfFailure(openSet(alien)), 'THEMIS_FOLDER_FOREIGN');
  const twice = { paths: ['/dev/a', '/dev/b', '/dev/a'] };
  assert.is(await codeOfFailure(openSet(fs, twice)), 'THEMIS_DEVICE_DUPLICATE');
  fs.makeDirectory('/dev/copy');
  copyFile(fs, '/dev/a/device', '/dev/copy/device');
  const copied = { paths: ['/dev/a', '/dev/b', '/dev/copy'] };
  assert.is(await codeOfFailure(openSet(fs, copied)), 'THEMIS_DEVICE_DUPLICATE');
  const strange = { paths: ['/dev/a', '/dev/b', '/data'] };
  assert.is(await codeOfFailure(openSet(fs, strange)), 'THEMIS_FOLDER_INVALID');
});

test('a device of another engine fails the open, which changes and keeps nothing', async () => {
  const fs = await closedStore();
  const locks = new FolderLocks();
  locks.elsewhere.add('/dev/b');
  const calls: string[] = [];
  const faulty = new FaultyFileSystem(fs, {
    onCall: ({ operation, path }) => calls.push(`${operation} ${path}`),
  });
  assert.is(await codeOfFailure(openSet(faulty, { lockFolder: locks.lock })), 'LEVEL_LOCKED');
  const changing = calls.filter((call) => !/^(?:open|read|list|stat|space|close) /.test(call));
  assert.equal(changing, []);
  assert.is(locks.taken.size, 0);
  locks.elsewhere.clear();
  const { set } = await openSet(fs, { lockFolder: locks.lock });
  assert.equal([...locks.taken], ['/dev/a', '/dev/b'], 'before anything is written');
  await set.close();
  assert.is(locks.taken.size, 0);
});

test('an open that fails after its devices were locked gives them back', async () => {
  const fs = await closedStore();
  const locks = new FolderLocks();
  let lockings = 0;
  const opening = openSet(fs, {
    lockFolder: async (path) => {
      const unlock = await locks.lock(path);
      // Another engine changed it before it let go: the second look counts.
      if (++lockings === 2) {
        fs.unlink('/dev/b/device');
        copyFile(fs, '/dev/a/device', '/dev/b/device');
      }
      return unlock;
    },
  });
  assert.is(await codeOfFailure(opening), 'THEMIS_DEVICE_DUPLICATE');
  assert.is(locks.taken.size, 0);
});

test('foreign and strange folders are refused before anything is locked there', async () => {
  const fs = await closedStore();
  const locks = new FolderLocks();
  let lockings = 0;
  const lockFolder = (path: string) => {
    lockings++;
    return locks.lock(path);
  };
  const nodeOfOthers = new Uint8Array(16).fill(77);
  const foreign = openSet(fs, { nodeId: nodeOfOthers, directory: '/other', lockFolder });
  assert.is(await codeOfFailure(foreign), 'THEMIS_FOLDER_FOREIGN');
  const strange = openSet(fs, { paths: ['/data'], directory: '/other', lockFolder });
  assert.is(await codeOfFailure(strange), 'THEMIS_FOLDER_INVALID');
  assert.is(lockings, 0);
});

test('a session makes no device of a folder that another engine has', async () => {
  const fs = disk();
  fs.makeDirectory('/dev/b');
  const locks = new FolderLocks();
  locks.elsewhere.add('/dev/b');
  const { set } = await openSet(fs, { lockFolder: locks.lock });
  const { generation } = await set.startGeneration(0);
  const [first, second] = set.devices;
  assert.equal([first?.state, second?.state], ['healthy', 'failed']);
  assert.match(second?.why ?? '', 'The device /dev/b is in use');
  assert.equal(fs.list('/dev/b'), []);
  assert.is(await append(set, 1, nameOf(generation, 1), 100), 'THEMIS_DEVICE_FAILED');
  assert.is(await append(set, 0, nameOf(generation, 1), 100), null);
  await set.close();
});

test.run();
