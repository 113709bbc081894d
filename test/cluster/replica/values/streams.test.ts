/** Streams of large values that are longer than what is kept of them while they are sent. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import type { RoutedStore } from '../../../../src/cluster/router/routed-store.ts';
import { codeOf, MiB, must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive, seededRandom } from '../../../../src/runtime/io/index.ts';
import { StreamSource } from '../../../../src/store/writes/stream-source.ts';
import { pass } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { serveCluster } from '../../../worlds/served-cluster.ts';

const release = keepProcessAlive();
test.after(release);

const key = bytes('{k}:film');
const value = Buffer.alloc(45 * MiB + 7);
seededRandom(1).stream('value').fill(value);

/** Chunks of a length that divides nothing; `between` runs before each. */
async function* chunks(between: (sent: number) => Promise<void>): AsyncGenerator<Uint8Array> {
  const step = 3 * MiB + 11;
  for (let at = 0; at < value.length; at += step) {
    await between(at);
    yield value.subarray(at, at + step);
  }
}

async function checkStored(store: RoutedStore): Promise<void> {
  const found: Buffer[] = [];
  for await (const chunk of store.getStream(key, {})) found.push(chunk);
  assert.ok(value.equals(Buffer.concat(found)));
  const { large } = must(await store.stat(key), 'it was written');
  assert.is(large?.present, large?.fragments);
}

async function leaderNode({ cluster }: ClusterStore): Promise<number> {
  for (;;) {
    const leader = cluster.leaderOf(1);
    if (leader !== undefined && leader !== null) return leader.driver.self.node;
    await pass(5);
  }
}

const layouts = [{}, { replicas: 5, redundancy: '3+2' }] as const;

test('a stream goes on at the next leader when its node is lost', async () => {
  for (const layout of layouts) {
    const store = await openOnDisk(newDisk(), clusterOptions(layout));
    let lost = 0;
    const source = chunks(async (sent) => {
      if (sent < 30 * MiB || lost > 0) return;
      lost = await leaderNode(store);
      await store.cluster.stopNode(lost);
    });
    await store.putStream(key, new StreamSource(source));
    assert.ok(lost > 0);
    const found: Buffer[] = [];
    for await (const chunk of store.getStream(key, {})) found.push(chunk);
    assert.ok(value.equals(Buffer.concat(found)), JSON.stringify(layout));
    await store.close();
  }
});

test('a client whose connections are lost goes on with the part that was on its way', async () => {
  const { store, nodes, connect } = await serveCluster(newDisk(), clusterOptions());
  const client = await connect();
  let losses = 0;
  const source = chunks(async (sent) => {
    if (sent < (losses + 1) * 10 * MiB) return;
    losses += 1;
    for (const node of nodes) node.close();
  });
  await client.putStream(key, new StreamSource(source));
  assert.is(losses, 4);
  await checkStored(client);
  await client.close();
  await store.close();
});

test('a stream that is given up leaves the value before', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  await store.put(key, value);
  const source = chunks(async (sent) => {
    if (sent > 40 * MiB) throw new Error('cut off');
  });
  const failure = await store.putStream(key, new StreamSource(source)).catch((error) => error);
  assert.equal([codeOf(failure), failure.message], [undefined, 'cut off']);
  await checkStored(store);
  await store.close();
});

test.run();
