/** A cluster that gets zones moves its replicas and fragments, and outlives its largest zone. */
// virtual-time: whole clusters in memory

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { featureLevel, nextPlacement } from '../../../src/protocols/metadata/index.ts';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { pass } from '../../fixtures/virtual-runtime.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const nodes = [1, 2, 3, 4, 5];
const keys = Array.from({ length: 16 }, (_, at) => Buffer.from(`film${at}`));
const filmOf = (key: Buffer) => Buffer.alloc(MiB + 1, key);

/** The number of fragments at each node. */
async function fragmentsOf({ land, peers }: NodeWorld): Promise<number[]> {
  const links = land.links();
  const nobody = {
    address: 'nobody',
    zone: '',
    plan: null,
    heard: [],
    led: [],
    fragments: 0,
    featureLevel,
  };
  const asked = peers.map((peer) => links.callsOf(peer).introduce({ ...nobody, membership: null }));
  const answers = await Promise.all(asked).finally(() => links.close());
  return answers.map(({ fragments }) => fragments);
}

/** A move has four voters for a moment, so only a settled cluster outlives the loss of a zone. */
function isSettled({ running }: NodeWorld, node: number): boolean {
  const status = must(running.get(node), 'it runs').status();
  const isSpread = status.shards.every(({ shard, members }) => {
    const voters = status.groups.find(({ group }) => group === shard)?.voters ?? [];
    const hasMoved = voters.map((voter) => voter.node).join() === members.join();
    return hasMoved && members.slice(1).join() === '4,5';
  });
  if (!isSpread || status.shards.length === 0) return false;
  return nextPlacement({ ...status, slots: null }, new Set()) === null;
}

async function write(world: NodeWorld, some: readonly Buffer[]): Promise<void> {
  const client = await clientOf(world);
  for (const key of some) await client.put(key, filmOf(key));
  await client.close();
}

test('values from before and after the zones outlive three of five nodes in one zone', async () => {
  const world = new NodeWorld(5, 'virtual');
  try {
    await world.startAll(nodes);
    await write(world, keys.slice(0, 8));
    for (const node of nodes) await world.stop(node);
    for (const node of nodes) await world.start(node, { zone: 'aaabc'.charAt(node - 1) });
    await world.until(() => [4, 5].every((node) => isSettled(world, node)));
    await write(world, keys.slice(8));
    for (let counts: number[] = []; counts.slice(3).join() !== '16,16';) {
      await pass(20);
      counts = await fragmentsOf(world);
    }
    for (const node of [1, 2, 3]) await world.stop(node);
    const client = await clientOf(world);
    for (const key of keys)
      assert.ok(filmOf(key).equals(must(await client.get(key), 'it is there')));
    await client.close();
    await world.change({ kind: 'remove', node: 1 });
  } finally {
    await world.close();
  }
});

test.run();
