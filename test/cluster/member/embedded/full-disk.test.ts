/** A store with replicas opens on a disk without a free byte, serves reads and takes deletes. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, KiB, MiB } from '../../../../src/runtime/base/index.ts';
import {
  type FileSystem,
  keepProcessAlive,
  SystemError,
} from '../../../../src/runtime/io/index.ts';
import { FaultyFileSystem, MemoryFileSystem, MemoryStores } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { bytes, type ClusterDisk, clusterOptions, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const options = clusterOptions({ shards: 2 });

async function closedStore(): Promise<ClusterDisk> {
  const fileSystem = new MemoryFileSystem({ capacityBytes: 24 * MiB });
  const disk = { fileSystem, stores: new MemoryStores() };
  const store = await openOnDisk(disk, options);
  for (const key of 'abc') await store.put(bytes(key), bytes(key));
  await store.close();
  return disk;
}

/** As the log that closes first leaves a full disk. */
function leaveAllTo({ fileSystem }: ClusterDisk, node: number): void {
  const ballast = (number: number) => `/cluster/node-${number}/log/ballast`;
  for (const number of [1, 2, 3]) fileSystem.removeTree(ballast(number));
  const file = fileSystem.open(ballast(node), { access: 'read-write', create: true });
  file.truncate(fileSystem.space('/').freeBytes);
  file.close();
}

function refusing({ fileSystem }: ClusterDisk, paths: RegExp): FileSystem {
  return new FaultyFileSystem(fileSystem, {
    onCall: ({ operation, path, write }, phase) => {
      const isRefused = phase !== 'after' && write !== undefined && paths.test(path);
      if (isRefused) throw new SystemError('ENOSPC', operation, path);
    },
  });
}

async function readAndDelete(disk: ClusterDisk, key: string, files?: FileSystem): Promise<void> {
  const store = await openOnDisk(disk, options, files);
  try {
    assert.ok(await store.has(bytes(key)));
    await store.delete(bytes(key));
    assert.not.ok(await store.has(bytes(key)));
    assert.ok(store.cluster.nodes.every((node) => node?.isRunning));
  } finally {
    await store.close();
  }
}

test('the reserve of any node serves the whole store', async () => {
  const disk = await closedStore();
  for (const [at, key] of [...'abc'].entries()) {
    leaveAllTo(disk, at + 1);
    await readAndDelete(disk, key);
  }
});

test('it does so under a quota, where space is reported as free', async () => {
  const disk = await closedStore();
  leaveAllTo(disk, 3);
  const files = new FaultyFileSystem(disk.fileSystem, {});
  files.space = (path) => {
    return { ...disk.fileSystem.space(path), totalBytes: 2 ** 32, freeBytes: 2 ** 31 };
  };
  await readAndDelete(disk, 'a', files);
});

test('it does so for a store that has lost its file cluster', async () => {
  const disk = await closedStore();
  disk.fileSystem.unlink('/cluster/cluster');
  leaveAllTo(disk, 2);
  await readAndDelete(disk, 'a');
});

test('nodes on drives of their own open while the disk of the file cluster is full', async () => {
  const disk = await closedStore();
  await readAndDelete(disk, 'a', refusing(disk, /^\/cluster\/cluster/));
  await readAndDelete(disk, 'b');
});

test('nodes that find no space at all are not reported as lost', async () => {
  const disk = await closedStore();
  const opening = openOnDisk(disk, options, refusing(disk, /node-[12]/));
  assert.is(await codeOfFailure(opening), 'THEMIS_DISK_FULL');
  await readAndDelete(disk, 'a');
});

/** A running store with short segments, whose disk another program has just filled. */
async function filledStore() {
  const fileSystem = new MemoryFileSystem({ capacityBytes: 128 * MiB });
  const disk = { fileSystem, stores: new MemoryStores() };
  const small = clusterOptions({ shards: 1, segmentBytes: 512 * KiB });
  const store = await openOnDisk(disk, small, fileSystem, true);
  await store.put(bytes('a'), bytes('a'));
  // A log that was short of space before has no spare and no ballast.
  for (const log of [1, 2, 3].map((node) => `/cluster/node-${node}/log`)) {
    const held = fileSystem.list(log).filter((name) => /^spare|^ballast/.test(name));
    for (const name of held) fileSystem.unlink(`${log}/${name}`);
  }
  const other = fileSystem.open('/other', { access: 'read-write', create: true });
  const fill = () => other.truncate(other.size() + fileSystem.space('/').freeBytes);
  fill();
  const resume = async (): Promise<void> => {
    other.truncate(0);
    while ((await store.put(bytes('b'), bytes('b')).catch(codeOf)) !== undefined) {
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { store, fill, resume };
}

test('a long write that meets full disks holds up no read or delete', async () => {
  const { store, resume } = await filledStore();
  try {
    const value = new Uint8Array(30 * KiB);
    await store.write([...'0123456789'].map((key) => ({ type: 'put', key: bytes(key), value })));
    await store.delete(bytes('a'));
    assert.equal([await store.has(bytes('a')), await store.has(bytes('0'))], [false, true]);
    await resume();
  } finally {
    await store.close();
  }
});

test('no session is opened with the space that is kept for elections', async () => {
  const { store, fill, resume } = await filledStore();
  const attach = () => {
    const replicas = store.cluster.nodes.map((node) => node?.hosts[1]?.replica);
    return replicas.find((replica) => replica?.isServing)?.attachSession(null);
  };
  try {
    let refusal: unknown;
    for (let count = 0; refusal === undefined && count < 1_000; count++) {
      fill();
      refusal = await store.delete(bytes('b')).catch(codeOf);
    }
    assert.is(refusal, 'THEMIS_DISK_FULL');
    assert.is(await codeOfFailure(async () => attach()), 'THEMIS_DISK_FULL');
    assert.ok(await store.has(bytes('a')));
    await resume();
    assert.ok(await attach());
  } finally {
    await store.close();
  }
});

test.run();
