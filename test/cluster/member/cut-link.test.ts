/** A node routes single calls, as of gRPC clients, and fragments around a link that is cut. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeProcess } from '../../../src/cluster/member/index.ts';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { pass } from '../../fixtures/virtual-runtime.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

/** Cuts the link between the leader of the only shard and a follower. Returns both. */
async function cutAtLeader(world: NodeWorld, isOneWay: boolean) {
  const nodes = await world.startAll([1, 2, 3], { shards: 1 });
  const roleOf = (at: number) => nodes[at]?.status().groups.find(({ group }) => group === 1)?.role;
  const leaderAt = () => [0, 1, 2].findIndex((at) => roleOf(at) === 'leader');
  await world.until(() => leaderAt() >= 0);
  const endAt = (at: number) => {
    const process = must(nodes[at], 'it is a peer') as NodeProcess;
    return { node: at + 1, address: process.address, process };
  };
  const ends = [endAt(leaderAt()), endAt((leaderAt() + 1) % 3)] as const;
  Object.assign(world.land, { cut: ends, isOneWay });
  return ends;
}

async function callAround(isOneWay: boolean): Promise<void> {
  const world = new NodeWorld(3, 'virtual');
  try {
    const ends = await cutAtLeader(world, isOneWay);
    const stores = ends.map(({ address }) =>
      must(world.land.handlers.get(address), 'it runs').store(),
    );
    const key = Buffer.from('key');
    for (const [at, store] of stores.entries()) {
      await store.put(key, Buffer.from(`${at}`));
      for (const reader of stores) assert.is((await reader.get(key))?.toString(), `${at}`);
    }
  } finally {
    await world.close();
  }
}

test('a follower that does not reach its leader calls it through the third node', () => {
  return callAround(false);
});

test('the same while it still gets the heartbeats of the leader', () => callAround(true));

test('fragments pass through the third node while two nodes do not reach each other', async () => {
  const world = new NodeWorld(3, 'virtual');
  try {
    const [leader, follower] = await cutAtLeader(world, false);
    const engine = must(leader.process.engine, 'it is ready');
    const store = must(world.land.handlers.get(leader.address), 'it runs').store();
    await world.until(() => !engine.hears(follower.node));
    // Until then the follower counts as reachable because of its last heartbeat.
    await pass(limits.fragmentNodeSilentMs + 1);
    const value = Buffer.alloc(5 * MiB, 'frames');
    const keys = Array.from({ length: 4 }, (_, at) => Buffer.from(`film ${at}`));
    for (const key of keys) await store.put(key, value);
    // A put does not wait for the third copy.
    await world.until(() => follower.process.observer.report().fragments === 2 * keys.length);
    for (const key of keys) {
      const { large } = must(await store.stat(key), 'it was written');
      assert.is(large?.present, large?.fragments);
      assert.ok(value.equals(must(await store.get(key), 'it was written')));
    }
  } finally {
    await world.close();
  }
});

test.run();
