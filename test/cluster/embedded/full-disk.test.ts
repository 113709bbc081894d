/** A store with replicas opens on a disk without a free byte, serves reads and takes deletes. */
// real-time: its nodes elect leaders by the real clock
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB } from '../../../src/base/index.js';
import { type FileSystem, holdProcess, SystemError } from '../../../src/io/index.js';
import { FaultyFileSystem, MemoryFileSystem, MemoryStores } from '../../doubles/index.js';
import { bytes, type ClusterDisk, clusterOptions, openOnDisk } from '../../engine/cluster-world.js';
import { codeOfFailure } from '../../fixtures/failures.js';

const release = holdProcess();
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

test.run();
