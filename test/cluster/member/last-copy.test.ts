/** A node that has acknowledged writes which its cluster has lost says so, and gives them up. */
// long: each case founds a cluster and starts it twice
// real-time: it swaps real folders, and a command exports one of them
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { messageOf } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { runCli } from '../../tools/cli/spawn-cli.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const orders = 24;

async function write(world: NodeWorld, prefix: string, count: number): Promise<void> {
  const client = await clientOf(world);
  for (let at = 0; at < count; at++)
    await client.put(Buffer.from(prefix + at), Buffer.from('paid'));
  await client.close();
}

const cases = [
  { nodes: [1, 2, 3], shards: 1, laterWrites: 0 },
  { nodes: [1, 2, 3], shards: 1, laterWrites: 3 * orders },
  { nodes: [1, 2, 3, 4], shards: 4, laterWrites: 0 },
];

for (const { nodes, shards, laterWrites } of cases) {
  test(`of ${nodes.length} nodes, after ${laterWrites} later writes`, async () => {
    const release = keepProcessAlive();
    const world = new NodeWorld(nodes.length);
    const others = nodes.slice(1);
    const stopAll = () => Promise.all(nodes.map((node) => world.stop(node)));
    try {
      await world.startAll(nodes, { shards });
      await stopAll();
      for (const node of others) world.copy(node, `before-${node}`);
      const [first] = await world.startAll(nodes, { shards });
      await write(world, 'order', orders);
      await write(world, 'filler', orders);
      const held = first.status().groups.filter(({ group, role }) => group > 0 && role !== 'none');
      await stopAll();
      // The disks of all other nodes lose the writes without a trace.
      for (const node of others) {
        rmSync(world.folder(node), { recursive: true });
        renameSync(join(world.root, `before-${node}`), world.folder(node));
      }
      // Further starts take them past the boot numbers and ballots that node 1 has seen.
      for (let starts = 0; starts < 3; starts++) {
        await stopAll();
        await world.startAll(others, { shards });
      }
      await write(world, 'later', laterWrites);
      const advice = /cluster lacks acknowledged writes.*Keep its folder.*themis export --dir/;
      assert.match(messageOf(await (await world.start(1, { shards })).whenStopped()), advice);
      assert.match(await world.start(1, { shards }).then(String, messageOf), advice);
      const { out, err } = await runCli(['export', '--dir', world.folder(1)], {
        cwd: world.root,
      });
      const saved = out.match(/"order\d+"/g)?.length ?? 0;
      if (held.length === shards) assert.is(saved, orders, err);
      else assert.ok(saved > 0 && saved < orders, err);
      rmSync(world.folder(1), { recursive: true });
      await world.startAll([1], { shards });
    } finally {
      await world.close();
      release();
    }
  });
}

test.run();
