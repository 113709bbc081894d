/** Large values of a cluster in one process. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { RoutedStore } from '../../../../src/cluster/router/routed-store.ts';
import { MiB, must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive, seededRandom } from '../../../../src/runtime/io/index.ts';
import { StreamSource } from '../../../../src/store/writes/stream-source.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { serveCluster } from '../../../worlds/served-cluster.ts';
import { transferLeader } from '../../member/embedded/transfer-leader.ts';

const release = keepProcessAlive();
test.after(release);

const key = bytes('{k}:film');

function randomValue(seed: number, length: number): Buffer {
  const value = Buffer.alloc(length);
  seededRandom(seed).stream('value').fill(value);
  return value;
}

async function streamed(store: RoutedStore, from = {}): Promise<Buffer> {
  const chunks: Buffer[] = [];
  for await (const chunk of store.getStream(key, from)) chunks.push(chunk);
  return Buffer.concat(chunks);
}

test('a value beyond the log is spread over the nodes, and read from any two of them', async () => {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions());
  const value = randomValue(1, 17 * MiB + 5);
  await store.put(key, value);
  assert.ok(value.equals(must(await store.get(key), 'it was written')));
  assert.ok(
    value
      .subarray(5 * MiB, 9 * MiB)
      .equals(await streamed(store, { start: 5 * MiB, end: 9 * MiB })),
  );
  const stat = must(await store.stat(key), 'it was written');
  assert.is(stat.bytes, value.length);
  assert.is(stat.large?.present, stat.large?.fragments);
  for (const node of [1, 2, 3]) {
    if (store.cluster.leaderOf(1)?.driver.self.node === node) continue;
    await store.cluster.stopNode(node);
    break;
  }
  assert.ok(value.equals(await streamed(store)));
  const other = randomValue(2, 5 * MiB);
  const halves = [other.subarray(0, 2 * MiB), other.subarray(2 * MiB)];
  await store.putStream(key, new StreamSource(halves));
  assert.ok(other.equals(await streamed(store)));
  await store.close();
  const again = await openOnDisk(disk, clusterOptions());
  assert.ok(other.equals(await streamed(again)));
  await again.close();
});

test('nodes that lost their table of devices find their fragments', async () => {
  const disk = newDisk();
  const value = randomValue(7, 17 * MiB);
  const store = await openOnDisk(disk, clusterOptions());
  await store.put(key, value);
  await store.close();
  for (const node of [1, 2, 3]) disk.fileSystem.unlink(`/cluster/node-${node}/devices`);
  const again = await openOnDisk(disk, clusterOptions());
  assert.ok(value.equals(await streamed(again).finally(() => again.close())));
});

test('a range is read from the stripes that hold it', async () => {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions());
  const value = randomValue(6, 40 * MiB);
  await store.put(key, value);
  const read = new Set<number>();
  for (const node of store.cluster.nodes) {
    const { fragments } = must(node, 'it runs').largeValues;
    const own = fragments.readRanges.bind(fragments);
    fragments.readRanges = (manifest, ranges) => {
      for (const { stripe } of ranges) read.add(stripe);
      return own(manifest, ranges);
    };
  }
  const client = await connect();
  for (const from of [store, client]) {
    read.clear();
    const [start, end] = [11 * MiB + 3, 13 * MiB - 5];
    assert.ok(value.subarray(start, end).equals(await streamed(from, { start, end })));
    assert.equal([...read].sort(), [2, 3]);
  }
  await client.close();
  await store.close();
});

test('fragments of a value that was replaced are deleted, beyond their budget', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ snapshotLogBytes: MiB }));
  const fragments = (): number => {
    const devices = store.cluster.nodes.flatMap((node) => {
      return node?.largeValues.fragments.opened?.devices ?? [];
    });
    return devices.reduce((sum, device) => sum + device.fragments, 0);
  };
  await store.put(key, randomValue(3, 9 * MiB));
  assert.is(fragments(), 9, 'three stripes, at each node');
  const value = randomValue(4, 2 * MiB);
  await store.put(key, value);
  assert.ok(value.equals(must(store.getSync(key), 'it was written')));
  while (fragments() > 3) await new Promise((resolve) => setImmediate(resolve));
  await store.delete(key);
  while (fragments() > 0) await new Promise((resolve) => setImmediate(resolve));
  await store.close();
});

test('a value that one leader took is written at the next one', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  const value = randomValue(5, 5 * MiB);
  const { cluster } = store;
  async function* chunks(): AsyncGenerator<Uint8Array> {
    yield value.subarray(0, 3 * MiB);
    const leader = must(cluster.leaderOf(1), 'it leads').driver.self.node;
    assert.ok(await transferLeader(cluster, 1, (leader % 3) + 1));
    yield value.subarray(3 * MiB);
  }
  await store.putStream(key, new StreamSource(chunks()));
  assert.ok(value.equals(must(await store.get(key), 'it was written')));
  await store.close();
});

test.run();
