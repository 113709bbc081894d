/** A cluster that loses a node, or moves its leaders, while clients write. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { transferLeader } from './transfer-leader.ts';

const release = keepProcessAlive();
test.after(release);

/** Clients that write until they are stopped, and what they were told. */
function writersOn(store: ClusterStore, count: number) {
  const acknowledged = new Map<string, string>();
  const failures: unknown[] = [];
  let isStopped = false;
  const write = async (writer: number): Promise<void> => {
    for (let i = 0; !isStopped; i++) {
      const [key, value] = [`${writer}.${i % 50}`, `${i}`];
      try {
        await store.put(bytes(key), bytes(value));
        acknowledged.set(key, value);
      } catch (error) {
        failures.push(error);
      }
    }
  };
  const running = Array.from({ length: count }, (_, writer) => write(writer));
  const stop = async (): Promise<void> => {
    isStopped = true;
    await Promise.all(running);
  };
  const until = async (more: number): Promise<void> => {
    const target = acknowledged.size + more;
    const last = [...acknowledged.values()].reduce((sum, value) => sum + Number(value), 0);
    for (;;) {
      const now = [...acknowledged.values()].reduce((sum, value) => sum + Number(value), 0);
      if (acknowledged.size >= target || now >= last + more || failures.length > 0) return;
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { acknowledged, failures, stop, until };
}

test('a node that is stopped while clients write costs none of them an error', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 2 }));
  const writers = writersOn(store, 16);
  await writers.until(200);
  const leader = store.cluster.leaderOf(1)?.driver.self.node ?? 0;
  await store.cluster.stopNode(leader);
  await writers.until(200);
  await writers.stop();
  assert.equal(writers.failures, []);
  for (const [key, value] of writers.acknowledged) {
    assert.is(String(await store.get(bytes(key))), value);
  }
  // Nobody asked the metadata shard, whose leader may have been the same node.
  await Promise.all(store.cluster.numbers.map((group) => store.cluster.whenServed(group)));
  const { verdict, findings } = store.health();
  assert.is(verdict, 'degraded');
  assert.match(findings.join(), new RegExp(`Node ${leader} does not run`));
  const replica = store.status().groups?.[1]?.replicas[leader - 1];
  assert.is(replica?.role, 'stopped');
  await store.close();
});

test('leadership that is handed over while clients write costs none of them an error', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  const writers = writersOn(store, 16);
  for (let round = 0; round < 4; round++) {
    await writers.until(100);
    const leader = store.cluster.leaderOf(1)?.driver.self.node ?? 0;
    await transferLeader(store.cluster, 1, (leader % 3) + 1);
  }
  await writers.stop();
  assert.equal(writers.failures, []);
  for (const [key, value] of writers.acknowledged) {
    assert.is(String(await store.get(bytes(key))), value);
  }
  await store.close();
});

test.run();
