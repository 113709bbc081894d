/** Large values that were replaced, and that a snapshot has still. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { unnamedAt } from '../../../../src/cluster/router/values/routed-values.ts';
import { MiB, must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { serveCluster } from '../../../worlds/served-cluster.ts';
import { transferLeader } from '../../member/embedded/transfer-leader.ts';

const release = keepProcessAlive();
test.after(release);

const key = bytes('{k}:film');
/** The history has no room for a replaced value. */
const options = clusterOptions({ snapshotLogBytes: MiB, compression: false });

/** Another node leads the shard when it resolves. */
async function moveLeader({ cluster }: ClusterStore): Promise<void> {
  const leader = () => cluster.leaderOf(1)?.driver.self.node;
  const first = leader();
  for (let next = 0; leader() === first || leader() === undefined; next++) {
    await transferLeader(cluster, 1, (next % 3) + 1);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** The node keeps running, so that its snapshot stays. */
function setReachable({ cluster }: ClusterStore, node: number, value: boolean): void {
  const { fragments } = must(cluster.nodes[node - 1], 'it runs').largeValues;
  Object.defineProperty(fragments, 'isReachable', { value, configurable: true });
}

test('a snapshot has its large values although the next leader replaced them', async () => {
  const { store, connect } = await serveCluster(newDisk(), options);
  const client = await connect();
  const value = Buffer.alloc(5 * MiB, 'old');
  const replaced = Buffer.alloc(2 * MiB, 'new');
  for (const reader of [store, client]) {
    await reader.put(key, value);
    const { blob } = must((await reader.stat(key))?.large, 'it is large');
    const snapshot = reader.acquireSnapshot();
    assert.ok(value.equals(must(await reader.get(key, snapshot), 'the snapshot has it')));
    await moveLeader(store);
    await reader.put(key, replaced);
    assert.equal(await unnamedAt(store.leaders, [blob]), []);
    assert.ok(value.equals(must(await reader.get(key, snapshot), 'the snapshot has it')));
    reader.releaseSnapshot(snapshot);
    // The end of a snapshot reaches its node some time later.
    while ((await unnamedAt(store.leaders, [blob])).length === 0) {
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
  await client.close();
  await store.close();
});

for (const deleter of ['its own node', 'the next leader']) {
  test(`upkeep spares the snapshot of a silent node, after a delete by ${deleter}`, async () => {
    const store = await openOnDisk(newDisk(), options);
    const value = Buffer.alloc(5 * MiB, 'old');
    await store.put(key, value);
    const { blob } = must((await store.stat(key))?.large, 'it is large');
    const snapshot = store.acquireSnapshot();
    assert.ok(value.equals(must(await store.get(key, snapshot), 'the snapshot has it')));
    const { node } = (await store.cluster.whenServed(1)).driver.self;
    if (deleter === 'its own node') await store.delete(key);
    await moveLeader(store);
    setReachable(store, node, false);
    if (deleter === 'the next leader') await store.delete(key);
    assert.equal(await unnamedAt(store.leaders, [blob]), []);
    setReachable(store, node, true);
    assert.ok(value.equals(must(await store.get(key, snapshot), 'the snapshot has it')));
    store.releaseSnapshot(snapshot);
    while ((await unnamedAt(store.leaders, [blob])).length === 0) {
      await new Promise((resolve) => setImmediate(resolve));
    }
    await store.close();
  });
}

test('a value of this leadership frees its space beside a silent node', async () => {
  const store = await openOnDisk(newDisk(), options);
  const { node } = (await store.cluster.whenServed(1)).driver.self;
  const { fragments } = must(store.cluster.nodes[node - 1], 'it runs').largeValues;
  const count = () => fragments.opened?.devices[0]?.fragments ?? 0;
  setReachable(store, (node % 3) + 1, false);
  await store.put(key, Buffer.alloc(5 * MiB, 'old'));
  assert.ok(count() > 0);
  await store.delete(key);
  while (count() > 0) await new Promise((resolve) => setImmediate(resolve));
  await store.close();
});

test.run();
