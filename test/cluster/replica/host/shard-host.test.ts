/** The host of a group on a node: its snapshot shortens the log, and damage is told from mishap. */
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { isDamage } from '../../../../src/cluster/replica/host/open-errors.ts';
import type { ShardHost } from '../../../../src/cluster/replica/host/shard-host.ts';
import type { SnapshotProgress } from '../../../../src/protocols/consensus/index.ts';
import { KiB, MiB, must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { FaultyFileSystem } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { transferLeader } from '../../member/embedded/transfer-leader.ts';

const release = keepProcessAlive();
test.after(release);

/** Followers hear of a commit a moment after the writer. */
async function whenAllKnow(store: ClusterStore, group: number): Promise<void> {
  const { committedIndex } = (await store.cluster.whenServed(group)).log;
  const lags = (host: ShardHost) => host.driver.replica(group)?.commitIndex !== committedIndex;
  while (store.cluster.hostsOf(group).some(lags)) {
    await setImmediate();
  }
}

test('a new leader whose first read fails reports that, and tries again', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  await store.put(bytes('key'), bytes('before'));
  const next = ((store.cluster.leaderOf(1)?.driver.self.node ?? 0) % 3) + 1;
  const host = store.cluster.hostsOf(1).find(({ driver }) => driver.self.node === next);
  const { territory } = must(host?.replica, 'it runs');
  territory.load = async () => {
    Reflect.deleteProperty(territory, 'load');
    throw new ThemisError('THEMIS_RESOURCES_EXHAUSTED', 'No descriptor is free.');
  };
  await transferLeader(store.cluster, 1, next);
  await store.put(bytes('key'), bytes('after'));
  assert.is(store.cluster.leaderOf(1)?.driver.self.node, next);
  const failed = (await store.events({})).filter(({ event }) => event === 'work failed');
  assert.match(failed[0]?.message ?? '', /leader of shard 1 failed.* No descriptor is free/);
  await store.close();
});

test('a snapshot shortens the logs of its group, and a restart goes on from it', async () => {
  const disk = newDisk();
  let store = await openOnDisk(disk, clusterOptions());
  const keys = Array.from({ length: 200 }, (_, i) => `k${i}`);
  await Promise.all(keys.map((key) => store.put(bytes(key), bytes(key))));
  await whenAllKnow(store, 1);
  await store.takeSnapshot();
  await store.put(bytes('after'), bytes('it'));
  await store.close();
  store = await openOnDisk(disk, clusterOptions());
  for (const host of store.cluster.hostsOf(1)) {
    const replica = host.driver.replica(1);
    assert.ok((replica?.firstIndex ?? 0) > 100, `${replica?.firstIndex}`);
  }
  const values = await store.getMany([...keys, 'after'].map(bytes));
  assert.equal(values.map(String), [...keys, 'it']);
  await store.close();
});

test('a failed state declines a snapshot that its log does not continue', async () => {
  const disk = newDisk();
  let store = await openOnDisk(disk, clusterOptions());
  await Promise.all(Array.from({ length: 200 }, (_, i) => store.put(bytes(`k${i}`), bytes('v'))));
  await whenAllKnow(store, 1);
  await store.takeSnapshot();
  await store.close();
  store = await openOnDisk(disk, clusterOptions());
  const host = must(store.cluster.hostsOf(1)[0], 'node 1 has a host');
  const { firstIndex } = must(host.driver.replica(1), 'it runs');
  host.stateDiverged(firstIndex);
  const areDeclined: unknown[] = [];
  const send = (_: number, { installed }: Partial<SnapshotProgress>) => {
    if (installed !== undefined) areDeclined.push(installed);
  };
  Object.assign(host.driver, { send });
  const part = { ballot: 1, entryBallot: 1, chain: 0, offset: 0, totalBytes: 9, checksum: 0 };
  for (const index of [firstIndex - 2, firstIndex - 1]) {
    host.snapshotPart({ node: 2, incarnation: 1 }, {
      ...part,
      index,
      bytes: new Uint8Array(),
    } as never);
  }
  while (areDeclined.length < 2) await setImmediate();
  Reflect.deleteProperty(host.driver, 'send');
  // Otherwise the leader would offer the first one without end, and never a later one.
  assert.equal(areDeclined, [true, false]);
  await store.close();
});

test('a snapshot of more than its log knows to be committed shortens nothing yet', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ snapshotLogBytes: 1 * MiB }));
  for (const { driver } of store.cluster.hostsOf(1)) {
    Object.assign(driver.replica(1) ?? {}, { trim: () => undefined });
  }
  // More than stays in memory for members that lag.
  const value = Buffer.alloc(16 * KiB);
  await Promise.all(Array.from({ length: 50 }, (_, i) => store.put(bytes(`k${i}`), value)));
  await whenAllKnow(store, 1);
  const [host] = store.cluster.hostsOf(1);
  const group = host?.driver.replica(1);
  if (host === undefined || group === undefined) throw new Error('node 1 has a host');
  const { firstIndex } = group;
  // As after a crash that cost the log its newest word about commits.
  const behind = new Proxy(group, {
    get: (target, name) => {
      const value: unknown = name === 'commitIndex' ? 0 : Reflect.get(target, name, target);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  Object.assign(host.driver, { replica: () => behind });
  await host.replica?.checkpoint.take();
  assert.is(group.firstIndex, firstIndex);
  Reflect.deleteProperty(host.driver, 'replica');
  await host.replica?.checkpoint.take();
  assert.ok(group.firstIndex > firstIndex);
  await store.close();
});

test('a replica whose data could not be deleted comes back when it is a member again', async () => {
  const disk = newDisk();
  const files = new FaultyFileSystem(disk.fileSystem);
  const store = await openOnDisk(disk, clusterOptions(), files);
  await store.put(bytes('a'), bytes('1'));
  await whenAllKnow(store, 1);
  const host = store.cluster.hostsOf(1).find(({ isServing }) => !isServing);
  if (host === undefined) throw new Error('one node leads');
  files.inject({ operation: 'read', path: 'state.doubt', nth: 1, error: 'EIO' });
  // As if the group had removed it by a later membership, and then taken it back.
  assert.is(await codeOfFailure(() => host.retire(Number.MAX_SAFE_INTEGER)), 'THEMIS_IO');
  await store.put(bytes('b'), bytes('2'));
  const { committedIndex } = (await store.cluster.whenServed(1)).log;
  while (host.replica?.appliedIndex !== committedIndex) {
    await setImmediate();
  }
  await store.close();
});

test('what says that files cannot be used is damage, what may pass is not', () => {
  assert.ok(isDamage(new ThemisError('THEMIS_LOG_CORRUPT', 'x')));
  assert.ok(isDamage(new ThemisError('THEMIS_SUPERBLOCK_CORRUPT', 'x')));
  assert.not(isDamage(new ThemisError('THEMIS_DISK_FULL', 'x')));
  assert.not(isDamage(new ThemisError('THEMIS_FOLDER_FOREIGN', 'x')));
  assert.not(isDamage(new Error('x')));
});

test.run();
