/**
 * A fault of one node's state, log or drive costs that node its part and no call an error, and
 * health names the node.
 */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { codeOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive, SystemError } from '../../../../src/runtime/io/index.ts';
import { userRange } from '../../../../src/storage/state/index.ts';
import { toStoredKey } from '../../../../src/storage/state/records/state-key.ts';
import { FaultyFileSystem } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { stateRepairs } from '../../../fixtures/state-repairs.ts';
import { pass, virtualClock } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const stateOf = (node: number, group: number) =>
  `/cluster/node-${node}/shards/group-${group}/state`;

function leaderOf(store: ClusterStore): number {
  return store.cluster.leaderOf(1)?.driver.self.node ?? 0;
}

async function until(what: string, holds: () => boolean): Promise<void> {
  for (const deadline = virtualClock.monotonicMs() + 20_000; !holds();) {
    assert.ok(virtualClock.monotonicMs() < deadline, what);
    await pass(1);
  }
}

async function writeAndRead(store: ClusterStore, count: number): Promise<void> {
  const keys = Array.from({ length: count }, (_, i) => bytes(`k${i}`));
  await Promise.all(keys.map((key) => store.put(key, bytes('v'))));
  assert.is((await store.getMany(keys)).filter((value) => value !== undefined).length, count);
}

for (const code of ['THEMIS_IO', 'THEMIS_STATE_CORRUPT', 'THEMIS_DISK_FULL'] as const) {
  test(`${code} of the leader's state costs no call an error`, async () => {
    const disk = newDisk();
    // A log that has given its reserve to the state looks for space at each tick.
    const store = await openOnDisk(disk, clusterOptions(), disk.fileSystem, true);
    await writeAndRead(store, 10);
    const node = leaderOf(store);
    const host = store.cluster.nodes[node - 1]?.hosts[1];
    const failing = host?.replica;
    const error = new ThemisError(code, 'LevelDB cannot write.');
    disk.stores.failWrites(stateOf(node, 1), error);
    disk.stores.refuse(stateOf(node, 1), error);
    for (let round = 0; round < 20; round++) await writeAndRead(store, 50);
    if (code === 'THEMIS_DISK_FULL') {
      assert.is(store.health().verdict, 'degraded');
      assert.match(store.health().findings.join(), `Node ${node}: its drive has no`);
    } else {
      await until('the state is replaced', () => ![null, failing].includes(host?.replica));
      assert.match((await stateRepairs(store)).join(), stateOf(node, 1));
    }
    disk.stores.failWrites(stateOf(node, 1), null);
    disk.stores.refuse(stateOf(node, 1), null);
    await until('the state is restored', () => {
      if (store.health().findings.join().includes('no space')) return false;
      return store.cluster.groups().every(({ committed, replicas }) => {
        return replicas.every(({ applied }) => applied === committed);
      });
    });
    await store.close();
  });
}

test('a drive without space costs its node the part until there is space', async () => {
  const disk = newDisk();
  let full = '';
  const drives = new FaultyFileSystem(disk.fileSystem, {
    onCall: ({ operation, path, write }, phase) => {
      const isOther = write === undefined || full === '' || !path.startsWith(full);
      if (phase === 'after' || isOther) return;
      const end = write.position + write.bytes.length;
      if (end <= (disk.fileSystem.stat(path)?.bytes ?? 0)) return;
      throw new SystemError('ENOSPC', operation, path);
    },
  });
  const store = await openOnDisk(disk, clusterOptions(), drives, true);
  const node = leaderOf(store);
  full = `/cluster/node-${node}/`;
  const value = Buffer.alloc(20_000);
  for (let i = 0; i < 400; i++) await store.put(bytes(`k${i}`), value);
  assert.match(store.health().findings.join(), `Node ${node}: its drive has no space`);
  full = '';
  await until('the node has everything again', () => {
    const { committed, replicas } = store.cluster.groups()[1] ?? { committed: -1, replicas: [] };
    return replicas.every(({ applied }) => applied === committed);
  });
  full = `/cluster/node-${node}/`;
  await store.close();
});

test('a majority of full drives refuses puts, and serves reads and deletes', async () => {
  const disk = newDisk();
  let full = /^$/;
  const drives = new FaultyFileSystem(disk.fileSystem, {});
  drives.space = (path) => {
    const space = { ...disk.fileSystem.space(path), totalBytes: 2 ** 30 };
    return { ...space, freeBytes: full.test(path) ? 2 ** 24 : space.totalBytes };
  };
  const store = await openOnDisk(disk, clusterOptions(), drives, true);
  const put = (): Promise<unknown> => store.put(bytes('more'), bytes('v')).catch(codeOf);
  for (const nodes of [/node-[12]/, /node-/]) {
    await writeAndRead(store, 10);
    full = nodes;
    while ((await put()) !== 'THEMIS_DISK_FULL');
    await store.delete(bytes('k1'));
    assert.equal([await store.has(bytes('k1')), await store.has(bytes('k2'))], [false, true]);
    full = /^$/;
    while ((await put()) !== undefined) await new Promise((resolve) => setImmediate(resolve));
  }
  await store.close();
});

test('a record that a snapshot finds damaged is rebuilt from the log', async () => {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions());
  await writeAndRead(store, 10);
  const node = (leaderOf(store) % 3) + 1;
  const host = store.cluster.nodes[node - 1]?.hosts[1];
  const replica = host?.replica ?? null;
  await until('the follower has it', () => host?.appliedIndex === replica?.log.committedIndex);
  const isDamaged = disk.stores.damage(stateOf(node, 1), toStoredKey(bytes('k1')), (record) => {
    return record.fill(7, 12);
  });
  assert.ok(isDamaged);
  assert.is(await codeOfFailure(async () => replica?.checkpoint.take()), 'THEMIS_STATE_CORRUPT');
  await until('the state is rebuilt', () => host?.replica !== null && host?.replica !== replica);
  await host?.replica?.checkpoint.take();
  assert.match((await stateRepairs(store)).join(), stateOf(node, 1));
  await store.close();
});

test('a scan starts over at the next leader, or says that it has to', async () => {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions());
  await writeAndRead(store, 10);
  const overtaken = store.iterate({});
  const late = store.iterate({});
  const snapshot = store.acquireSnapshot();
  assert.is((await late.nextv(2)).length, 2);
  const host = store.cluster.nodes[leaderOf(store) - 1]?.hosts[1];
  const replica = host?.replica ?? null;
  const state = stateOf(leaderOf(store), 1);
  disk.stores.failWrites(state, new ThemisError('THEMIS_IO', 'LevelDB cannot write.'));
  await store.put(bytes('more'), bytes('v'));
  const early = store.iterate(userRange({}));
  await until('the state is closed and opened again', () => {
    return host?.replica !== null && host?.replica !== replica;
  });
  assert.is((await early.nextv(100)).length, 11);
  assert.is(await codeOfFailure(() => late.nextv(100)), 'THEMIS_UNAVAILABLE');
  assert.is(await codeOfFailure(() => store.get(bytes('k1'), snapshot)), 'THEMIS_UNAVAILABLE');
  // At the next leader it would show a write that was called after it.
  assert.is(await codeOfFailure(() => overtaken.nextv(100)), 'THEMIS_UNAVAILABLE');
  await overtaken.close();
  await early.close();
  await late.close();
  store.releaseSnapshot(snapshot);
  await store.close();
});

test.run();
