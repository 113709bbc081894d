/** Watches of a cluster, over leaders that are replaced or lost. */
// real-time: it changes leaders, and elections must end before the deadlines of its calls
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../src/cluster/embedded/cluster-store.js';
import { holdProcess } from '../../../src/io/index.js';
import type { ChangeStream } from '../../../src/shard/index.js';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../cluster-world.js';

const release = holdProcess();
test.after(release);

const leaderNode = (store: ClusterStore) => store.cluster.leaderOf(1)?.node.self.node ?? 1;

async function nextValue(watch: ChangeStream): Promise<string> {
  const changes = (await watch.next())?.changes ?? [];
  return changes.map((change) => (change.type === 'put' ? change.value : 'deleted')).join();
}

test('each commit comes once and in order while leaders change and one is lost', async () => {
  const disk = newDisk();
  let store = await openOnDisk(disk, clusterOptions());
  const watch = store.watches.open({});
  let position: string | undefined;
  for (let i = 0; i < 60; i++) {
    const next = nextValue(watch);
    if (i === 20) await store.cluster.transfer(1, (leaderNode(store) % 3) + 1);
    if (i === 40) await store.cluster.stopNode(leaderNode(store));
    await store.put(bytes('k'), bytes(`${i}`));
    assert.is(await next, `${i}`);
    if (i === 29) position = watch.position;
  }
  await store.close();
  assert.is(await watch.next(), null);
  store = await openOnDisk(disk, clusterOptions());
  const again = store.watches.open({}, { position });
  for (let i = 30; i < 60; i++) assert.is(await nextValue(again), `${i}`, 'also after a restart');
  await store.close();
});

test('a watch that is opened without a leader begins between the writes around it', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  await store.put(bytes('k'), bytes('before'));
  await store.cluster.stopNode(leaderNode(store));
  // The session is the first to get the next leader, and the watch's question comes late.
  const earlier = store.put(bytes('other'), bytes('v'));
  for (const service of store.cluster.servicesOf(1)) {
    const changes = service.changes.bind(service);
    service.changes = (range) => earlier.then(() => changes(range));
  }
  const watch = store.watches.open({ gte: bytes('k'), lte: bytes('k') });
  assert.is(watch.position, undefined);
  await Promise.all(['first', 'second'].map((value) => store.put(bytes('k'), bytes(value))));
  await store.put(bytes('k'), bytes('third'));
  assert.equal([await nextValue(watch), await nextValue(watch)], ['first', 'second']);
  await store.close();
});

test.run();
