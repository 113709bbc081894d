/** Logs that are cut short at so many nodes that no quorum can say how they ended. */
// long: each case starts a cluster several times
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { codeOf, KiB, messageOf } from '../../../../src/runtime/base/index.ts';
import { type FileHandle, keepProcessAlive, readWhole } from '../../../../src/runtime/io/index.ts';
import { FaultyFileSystem } from '../../../doubles/index.ts';
import {
  bytes,
  type ClusterDisk,
  clusterOptions,
  newDisk,
  openOnDisk,
} from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const keys = Array.from({ length: 60 }, (_, i) => bytes(`k${i}`));

async function filled(disk: ClusterDisk, valueBytes: number): Promise<ClusterStore> {
  const store = await openOnDisk(disk, clusterOptions());
  await Promise.all(keys.map((key) => store.put(key, Buffer.alloc(valueBytes, key))));
  return store;
}

const cutAt = 8192;

function newestSegment({ fileSystem }: ClusterDisk, node: number): FileHandle {
  const folder = `/cluster/node-${node}/log`;
  const segments = fileSystem.list(folder).filter((name) => name.endsWith('.wal'));
  return fileSystem.open(`${folder}/${segments.sort().at(-1)}`, { access: 'read-write' });
}

/** Cuts the newest segment of some logs behind its header. */
function cutLogs(disk: ClusterDisk, nodes: readonly number[]): void {
  for (const node of nodes) {
    const file = newestSegment(disk, node);
    file.truncate(cutAt);
    file.close();
  }
}

/** Whether a cut would remove several records: one alone may pass for a torn write. */
function canCut(disk: ClusterDisk, node: number, valueBytes: number): boolean {
  const file = newestSegment(disk, node);
  const bytes = Buffer.alloc(4 * KiB);
  readWhole(file, bytes, bytes.length, cutAt + 2 * valueBytes);
  file.close();
  return bytes.some((byte) => byte !== 0);
}

/** A cluster after a crash, whose logs can lose several records at some nodes. */
async function crashed(valueBytes: number, nodes: readonly number[]): Promise<ClusterDisk> {
  const running = newDisk();
  const store = await filled(running, valueBytes);
  while (!nodes.every((node) => canCut(running, node, valueBytes))) {
    await store.put(bytes('k0'), Buffer.alloc(valueBytes, bytes('k0')));
  }
  const fileSystem = running.fileSystem.crash('keep-all');
  // The states have lost all that was not synced: the logs alone had it.
  const disk = { fileSystem, stores: running.stores.crashed(() => 0) };
  await store.close();
  return disk;
}

async function expectWhole(store: ClusterStore, valueBytes: number): Promise<void> {
  await store.put(bytes('new'), bytes('1'));
  const values = await store.getMany([...keys, bytes('new')]);
  assert.equal(values, [...keys.map((key) => Buffer.alloc(valueBytes, key)), bytes('1')]);
}

// The first fit one segment, which is lost whole; the others lose the end of their logs.
for (const [valueBytes, nodes] of [
  [10, [1, 2]],
  [50 * KiB, [2, 3]],
  [50 * KiB, [1, 2, 3]],
] as const) {
  test(`after a close nothing is lost with the logs of ${nodes}, ${valueBytes} bytes`, async () => {
    const disk = newDisk();
    await (await filled(disk, valueBytes)).close();
    cutLogs(disk, nodes);
    const store = await openOnDisk(disk, clusterOptions());
    await expectWhole(store, valueBytes);
    await store.close();
    const again = await openOnDisk(disk, clusterOptions());
    // Members that were still learning at the close go on with it.
    while (again.health().verdict !== 'healthy') {
      await new Promise((resolve) => setImmediate(resolve));
    }
    await again.close();
  });
}

test('an open that goes on without a majority can be interrupted anywhere', async () => {
  const disk = newDisk();
  await (await filled(disk, 10)).close();
  cutLogs(disk, [1, 2]);
  const left: ClusterDisk[] = [];
  const watched = new FaultyFileSystem(disk.fileSystem, {
    onCall: ({ operation, path }, phase) => {
      if (phase === 'before' || operation !== 'syncDirectory') return;
      if (!/^\/cluster(\/node-\d(\/lost(\/\d)?)?)?$/.test(path)) return;
      const stores = disk.stores.crashed((_path, unsynced) => unsynced);
      left.push({ fileSystem: disk.fileSystem.crash('keep-all'), stores });
    },
  });
  await (await openOnDisk(disk, clusterOptions(), watched)).close();
  assert.ok(left.length > 10, `${left.length} moments`);
  for (const cut of left) {
    const store = await openOnDisk(cut, clusterOptions());
    await expectWhole(store, 10);
    assert.not.match(store.health().findings.join(), 'may be gone');
    await store.close();
  }
});

for (const [valueBytes, code] of [
  [10, 'THEMIS_UNAVAILABLE'],
  [50 * KiB, 'THEMIS_LOG_UNKNOWN'],
] as const) {
  test(`after a crash the damage is named, and losses can be accepted: ${code}`, async () => {
    const disk = await crashed(valueBytes, [2, 3]);
    cutLogs(disk, [2, 3]);
    try {
      await openOnDisk(disk, clusterOptions());
      assert.unreachable('it is refused');
    } catch (error) {
      assert.is(codeOf(error), code);
      assert.match(messageOf(error), /node 2: .*node-2\/log\/.*node 3: .*node-3\/log\//);
      assert.match(messageOf(error), "recovery: 'unsafe-recover'");
    }
    const again = await openOnDisk(disk, clusterOptions({ recovery: 'unsafe-recover' }));
    await expectWhole(again, valueBytes);
    await again.close();
  });
}

test('a refused open leaves a lost node as it was: its file can be put back', async () => {
  const disk = await crashed(50 * KiB, [2]);
  cutLogs(disk, [2]);
  disk.fileSystem.flipBit('/cluster/node-3/node', 36, 0);
  const outcome = await openOnDisk(disk, clusterOptions()).then(() => 'it opened', messageOf);
  assert.match(outcome, /damaged to say .* ended \(node 3: its file node .*node 2: .*log/);
  disk.fileSystem.flipBit('/cluster/node-3/node', 36, 0);
  const store = await openOnDisk(disk, clusterOptions());
  await expectWhole(store, 50 * KiB);
  await store.close();
});

test('a node that does not answer for now may know how the logs ended', async () => {
  const disk = await crashed(50 * KiB, [2]);
  cutLogs(disk, [2]);
  const rule = { path: '/cluster/node-3/log', error: 'EIO', sticky: true } as const;
  const failing = new FaultyFileSystem(disk.fileSystem, { rules: [rule] });
  try {
    await openOnDisk(disk, clusterOptions(), failing);
    assert.unreachable('it is refused');
  } catch (error) {
    assert.is(codeOf(error), 'THEMIS_UNAVAILABLE');
    assert.match(messageOf(error), /fix what keeps it away/);
  }
  const store = await openOnDisk(disk, clusterOptions());
  await expectWhole(store, 50 * KiB);
  await store.close();
});

test.run();
