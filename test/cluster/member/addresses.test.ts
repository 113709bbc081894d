/** Nodes that are started at other addresses find each other, and the directory follows. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { clientOf } from '../../api/server/client-of.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const key = Buffer.from('key');
const at = (port: number): string => `127.0.0.1:${port}`;

test('one node moves, then all move and two of them swap; no node loses its data', async () => {
  const world = new NodeWorld(3, 'virtual');
  const serves = async (addresses: readonly string[], before: string | undefined) => {
    const nodes = [...world.running.values()];
    await Promise.all(nodes.map((node) => node.whenReady()));
    const expected = addresses.map((address) => `${address} 1`).join();
    await world.until(() =>
      nodes.every((node) => {
        const listed = node.status().nodes.map((one) => `${one.address} ${one.incarnation}`);
        return listed.join() === expected;
      }),
    );
    const client = await clientOf(world);
    assert.is((await client.get(key))?.toString(), before);
    await client.put(key, Buffer.from(addresses.join()));
    await client.close();
  };
  try {
    await world.startAll([1, 2, 3]);
    await serves(world.peers, undefined);
    await world.stop(3);
    const oneMoved = world.peers.with(2, at(7203));
    await world.start(3, { listen: at(7203), peers: [] });
    await serves(oneMoved, world.peers.join());
    for (const node of [1, 2, 3]) await world.stop(node);
    const peers = [at(7102), at(7101), at(7303)];
    for (const [index, listen] of peers.entries()) await world.start(index + 1, { listen, peers });
    await serves(peers, oneMoved.join());
  } finally {
    await world.close();
  }
});

test('a node keeps the zone of a start that ended before the directory had it', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    for (const zone of ['a', 'b', undefined]) {
      await world.stop(1);
      await world.startAll([1], { zone });
    }
    await world.until(() => world.running.get(1)?.status().nodes[0]?.zone === 'b');
  } finally {
    await world.close();
  }
});

test.run();
