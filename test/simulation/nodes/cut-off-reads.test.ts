/** A node that is cut off, or gets late answers, finds too few fragments. That is no loss. */
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { LocalFragments } from '../../../src/cluster/replica/values/local-fragments.ts';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { DirectedCluster } from './directed-cluster.ts';

test('a stream goes on at the next leader when its node is cut off', () => {
  const script = (cluster: DirectedCluster): void => {
    const store = must(cluster.client.store, 'it is connected');
    // Longer than what a client reads ahead.
    const [key, value] = [Buffer.from('large'), Buffer.alloc(40 * MiB)];
    cluster.run.random.stream('value').fill(value);
    cluster.wait(store.put(key, value));
    const stream = store.getStream(key, {})[Symbol.asyncIterator]();
    const chunks = [cluster.wait(stream.next()).value as Buffer];
    const leader = cluster.leaderOf(store.shardOf(key));
    for (const { address } of cluster.machines.filter((one) => one !== leader)) {
      cluster.land.cut(leader.address, address);
      cluster.land.cut(address, leader.address);
    }
    for (let next = cluster.wait(stream.next()); !next.done; next = cluster.wait(stream.next())) {
      chunks.push(next.value);
    }
    assert.ok(Buffer.concat(chunks).equals(value));
  };
  // With five nodes, a stripe needs the fragments of two.
  return DirectedCluster.with(1, script, {}, { layout: { nodes: 5 } });
});

test('a read goes on when nodes are slow to list their fragments', () =>
  DirectedCluster.with(1, (cluster) => {
    const store = must(cluster.client.store, 'it is connected');
    const [key, value] = [Buffer.from('large'), Buffer.alloc(2 * MiB, 'large')];
    cluster.wait(store.put(key, value));
    const { find } = LocalFragments.prototype;
    LocalFragments.prototype.find = () => new Promise(() => undefined);
    const read = store.get(key).catch((error: Error) => error);
    try {
      cluster.pass(10_000);
    } finally {
      LocalFragments.prototype.find = find;
    }
    assert.deepEqual(cluster.wait(read), value);
  }));

test.run();
