/** The store of a cluster: shards read as one, batches, snapshots. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../src/cluster/local/cluster-store.js';
import { holdProcess } from '../../src/io/index.js';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../engine/cluster-world.js';

const release = holdProcess();
test.after(release);

async function keysOf(store: ClusterStore, reverse = false): Promise<string[]> {
  const cursor = store.iterate({ reverse });
  const keys: string[] = [];
  for (;;) {
    const entries = await cursor.nextv(7);
    if (entries.length === 0) break;
    for (const [key] of entries) keys.push(Buffer.from(key).toString());
  }
  await cursor.close();
  return keys;
}

test('keys of all shards are merged in order both ways, and there after a restart', async () => {
  const disk = newDisk();
  const options = clusterOptions({ shards: 3 });
  let store = await openOnDisk(disk, options);
  const keys = Array.from({ length: 60 }, (_, i) => `key${String(i).padStart(3, '0')}`);
  await Promise.all(keys.map((key) => store.put(bytes(key), bytes(`v${key}`))));
  const used = store
    .status()
    .groups?.slice(1)
    .filter(({ committed }) => committed > 1);
  assert.is(used?.length, 3, 'every shard has some of the keys');
  for (let round = 0; round < 2; round++) {
    assert.equal(await keysOf(store), keys);
    assert.equal(await keysOf(store, true), keys.toReversed());
    const values = await store.getMany([...keys, 'none'].map(bytes));
    assert.equal(values.map(String), [...keys.map((key) => `v${key}`), 'undefined']);
    await store.close();
    store = await openOnDisk(disk, options);
  }
  await store.clear({ gte: bytes('key010') }, Number.POSITIVE_INFINITY);
  assert.equal(await keysOf(store), keys.slice(0, 10));
  await store.close();
});

test('a batch within a shard takes its operations in order', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 4 }));
  const put = (key: string) => ({ type: 'put', key: bytes(key), value: bytes('v') }) as const;
  await store.write([put('{a}1'), put('{a}2'), { type: 'del', key: bytes('{a}1') }]);
  assert.equal(await keysOf(store), ['{a}2']);
  await store.close();
});

test('a snapshot and a cursor see what was there, whatever is written meanwhile', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 2 }));
  for (const key of ['a', 'b', 'c', 'd']) await store.put(bytes(key), bytes('old'));
  const snapshot = store.acquireSnapshot();
  const cursor = store.iterate({});
  for (const key of ['a', 'b', 'c', 'd', 'e']) await store.put(bytes(key), bytes('new'));
  const entries = await cursor.nextv(100);
  assert.equal(
    entries.map(([, value]) => String(value)),
    ['old', 'old', 'old', 'old'],
  );
  await cursor.close();
  assert.is(String(await store.get(bytes('c'), snapshot)), 'old');
  assert.is(String(await store.get(bytes('c'))), 'new');
  store.releaseSnapshot(snapshot);
  await store.close();
});

test.run();
