/** A node routes single calls, as of gRPC clients, around a link that is cut. */
// real-time: nodes gossip, detect failures and elect leaders by the real clock
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.js';
import { NodeWorld } from './node-world.js';

async function callAround(isOneWay: boolean): Promise<void> {
  const world = new NodeWorld(3);
  try {
    const nodes = await world.startAll([1, 2, 3], { shards: 1 });
    const roleOf = (at: number) =>
      nodes[at]?.status().groups.find(({ group }) => group === 1)?.role;
    const leaderAt = () => [0, 1, 2].findIndex((at) => roleOf(at) === 'leader');
    await world.until(() => leaderAt() >= 0);
    const ends = [leaderAt(), (leaderAt() + 1) % 3].map((at) => {
      return { node: at + 1, address: must(world.peers[at], 'it is a peer') };
    });
    Object.assign(world.land, { cut: ends, isOneWay });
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

test.run();
