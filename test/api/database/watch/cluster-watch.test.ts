/** Watches of a cluster, over leaders that are replaced or lost. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { writeBlind } from '../../../../src/cluster/router/transactions/routed-transactions.ts';
import { slotOf } from '../../../../src/protocols/metadata/index.ts';
import { codeOf, Deferred, MiB, must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../../src/runtime/kernel/index.ts';
import { userRange } from '../../../../src/storage/state/index.ts';
import type { CommitStream } from '../../../../src/store/watch/index.ts';
import { transferLeader } from '../../../cluster/member/embedded/transfer-leader.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const { kernel } = loadKernel();
const release = keepProcessAlive();
test.after(release);

const leaderNode = (store: ClusterStore) => store.cluster.leaderOf(1)?.driver.self.node ?? 1;

async function nextValue(watch: CommitStream): Promise<string> {
  const changes = (await watch.next())?.changes ?? [];
  return changes.map((change) => (change.type === 'put' ? change.value : 'deleted')).join();
}

test('each commit comes once and in order while leaders change and one is lost', async () => {
  const disk = newDisk();
  let store = await openOnDisk(disk, clusterOptions());
  const watch = store.watches.open(userRange({}));
  let position: string | undefined;
  for (let i = 0; i < 60; i++) {
    const next = nextValue(watch);
    if (i === 20) await transferLeader(store.cluster, 1, (leaderNode(store) % 3) + 1);
    if (i === 40) await store.cluster.stopNode(leaderNode(store));
    await store.put(bytes('k'), bytes(`${i}`));
    assert.is(await next, `${i}`);
    if (i === 29) position = watch.position;
  }
  await store.close();
  assert.is(await watch.next(), null);
  store = await openOnDisk(disk, clusterOptions());
  const again = store.watches.open(userRange({}), { position });
  for (let i = 30; i < 60; i++) assert.is(await nextValue(again), `${i}`, 'also after a restart');
  await store.close();
});

test('a watch that is opened without a leader begins between the writes around it', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 2 }));
  const keys = ['a', 'b', 'c', 'd'].map(bytes);
  const [key = bytes('')] = keys;
  const writes = {
    put: () => store.put(key, bytes('put')),
    batch: () => store.write(keys.map((key) => ({ type: 'put', key, value: bytes('batch') }))),
  };
  for (const [name, write] of Object.entries(writes)) {
    await store.put(key, bytes('before'));
    // The watch's question reaches the leaders only after many other writes have.
    const late = new Deferred<void>();
    const services = [1, 2].flatMap((shard) => store.cluster.servicesOf(shard));
    for (const service of services) {
      const confirm = service.confirm.bind(service);
      service.confirm = () => late.promise.then(confirm);
      Object.defineProperty(service, 'version', { value: null, configurable: true });
    }
    const watch = store.watches.open({ gte: key, lte: key });
    for (const service of services) Reflect.deleteProperty(service, 'version');
    assert.is(watch.position, undefined);
    const written = write();
    for (let i = 0; i < 20; i++) await store.cluster.leaderOf(1)?.store.mark();
    late.resolve();
    await written;
    await store.put(key, bytes('later'));
    assert.is(await nextValue(watch), name);
  }
  await store.close();
});

test('a watch that waits for one shard holds up no transaction of another', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ replicas: 1, shards: 2 }));
  await store.whenServed();
  const [stuck] = store.cluster.servicesOf(2);
  const never = () => new Promise(() => undefined);
  Object.defineProperties(stuck, { version: { value: null }, changes: { value: never } });
  const watch = store.watches.open({});
  const key = ['a', 'b', 'c', 'd'].map(bytes).find((key) => slotOf(key, kernel) < 2_048);
  await writeBlind(store.transactions, [{ type: 'put', key: must(key, 'one'), value: bytes('v') }]);
  assert.is(watch.position, undefined);
  await store.close();
});

test('writes of other keys do not wake the reader of the watches', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ replicas: 1 }));
  await store.put(bytes('k'), bytes('v'));
  const { feed } = (await store.cluster.whenServed(1)).store;
  const [follow, commands] = [feed.follow.bind(feed), [] as number[]];
  feed.follow = () => {
    const follower = follow();
    const next: typeof follower.next = async (edit) => {
      const followed = await follower.next(edit);
      commands.push(followed.page.commands.length);
      return followed;
    };
    return { ...follower, next };
  };
  const keyOf = (at: number) => bytes(`${at}`.padStart(4, '0'));
  const watches = Array.from({ length: 500 }, (_, at) => {
    return store.watches.open({ gte: keyOf(2 * at), lte: keyOf(2 * at) });
  });
  const values = watches.map(nextValue);
  const before = watches[7]?.position;
  for (let at = 0; at < 200; at++) await store.put(keyOf(2 * at + 1), bytes('between'));
  await store.put(keyOf(0), bytes('own'));
  assert.is(await values[0], 'own');
  assert.equal(commands.filter(Boolean), [1]);
  assert.ok(commands.length < 50, `${commands.length} pages`);
  assert.is.not(watches[7]?.position, before);
  await store.close();
});

test('a watch catches up from the log on disk, also at a leader that got a snapshot', async () => {
  const options = clusterOptions({ segmentBytes: MiB, snapshotLogBytes: 64 * MiB });
  const [disk, range] = [newDisk(), { gte: bytes('k'), lte: bytes('k') }];
  let store = await openOnDisk(disk, options);
  await store.whenServed();
  const { position } = store.watches.open(range);
  const away = (leaderNode(store) % 3) + 1;
  await store.cluster.stopNode(away);
  for (let i = 0; i < 30; i++) {
    // So much that a copy of the state is cheaper than the log.
    for (let part = 0; part < 7; part++) await store.put(bytes('filler'), Buffer.alloc(100_000));
    await store.put(bytes('k'), bytes(`${i}`));
    if (i % 10 === 9) await store.takeSnapshot();
  }
  await store.close();
  store = await openOnDisk(disk, options);
  const { cluster } = store;
  while (leaderNode(store) !== away) {
    await store.put(bytes('filler'), bytes('v'));
    await transferLeader(cluster, 1, away);
  }
  await store.put(bytes('k'), bytes('30'));
  const own = (await cluster.whenServed(1)).store.feed.read({ after: 5, position: null }, {});
  assert.is(await own.then(() => 'a page', codeOf), 'THEMIS_REVISION_COMPACTED');
  const watch = store.watches.open(range, { position });
  for (let i = 0; i <= 30; i++) assert.is(await nextValue(watch), `${i}`);
  await store.close();
});

test.run();
