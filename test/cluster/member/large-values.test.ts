/** Large values while nodes leave the cluster, and are lost. */
// long: each case founds a cluster and waits for its repairs
// real-time: it deletes real volumes and devices under their threads
import { existsSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeProcess } from '../../../src/cluster/member/index.ts';
import { ClusterValues } from '../../../src/cluster/replica/values/cluster-values.ts';
import { MiB, messageOf, must } from '../../../src/runtime/base/index.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { until } from '../../promises/trial.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const key = Buffer.from('film');
const value = Buffer.alloc(9 * MiB, 'frames');

test('a node leaves when others have its fragments, and another one may be lost', async () => {
  const world = new NodeWorld(4, 'virtual');
  world.nodeLostMs = 1_000;
  try {
    await world.startAll([1, 2, 3, 4], { shards: 1 });
    const client = await clientOf(world);
    await client.put(key, value);
    const stateOf = (node: number) => {
      const nodes = [...world.running.values()].at(-1)?.status().nodes ?? [];
      return nodes.find((record) => record.node === node)?.state;
    };
    const isWhole = async (): Promise<boolean> => {
      const { large } = must(await client.stat(key), 'it is there');
      return large?.present === large?.fragments;
    };
    await world.change({ kind: 'remove', node: 1 });
    await world.until(() => stateOf(1) === 'LEFT');
    const serving = () => world.running.get(1)?.checks()[0]?.why ?? '';
    await world.until(() => world.running.get(1)?.status().nodes[0]?.state === 'LEFT');
    assert.match(serving(), 'has left the cluster');
    await world.stop(1);
    assert.ok(await isWhole());
    await world.stop(2);
    await world.until(() => stateOf(2) === 'LOST');
    assert.ok(value.equals(must(await client.get(key), 'two of three fragments are left')));
    await client.close();
  } finally {
    await world.close();
  }
});

test('a value that a lone node took outlives that node after others have joined', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    const [lone] = await world.startAll([1], { shards: 1, peers: undefined });
    const client = await clientOf(world);
    await client.put(key, value);
    assert.is((await client.blobs.repair({ kind: 'survey' }, () => undefined)).documentsFailed, 0);
    assert.equal((await client.health()).findings, []);
    assert.is((lone as NodeProcess).observer.report().parityMin, 0, 'until it has a second copy');
    const [, , third] = await world.startAll([2, 3], { shards: undefined }, [1]);
    await world.until(
      () => third?.status().groups.every(({ voters }) => voters.length === 3) === true,
    );
    const fragments = (node: unknown) => (node as NodeProcess).observer.report().fragments;
    // Each node gets a copy of the three stripes.
    await world.until(() => [...world.running.values()].every((node) => fragments(node) === 3));
    await client.close();
    await world.stop(1);
    const later = await clientOf(world);
    assert.ok(value.equals(must(await later.get(key), 'the second fragment is left')));
    await later.close();
  } finally {
    await world.close();
  }
});

/** Two copies leave a third node that can take over those of a failed device. */
const engine = { computeThreads: 1, segmentBytes: 32 * MiB, redundancy: 'MIRROR:2' } as const;

const losses: Record<string, (world: NodeWorld, node: number) => Promise<unknown>> = {
  'restarts without them before it is missed': async (world, node) => {
    await world.stop(node);
    rmSync(join(world.folder(node), 'device-0'), { recursive: true });
    rmSync(join(world.folder(node), 'devices'));
    await world.startAll([node], { shards: 1, engine });
  },
  'loses its device while it runs': async (world, node) => {
    rmSync(join(world.folder(node), 'device-0'), { recursive: true });
    const findings = async () => (await world.running.get(node)?.health())?.findings.join() ?? '';
    await until('the failure', async () => (await findings()).includes('device-0 has failed'));
  },
};

for (const [name, lose] of Object.entries(losses)) {
  // A leader that restarts is followed by another, which surveys anyway.
  for (const role of name.startsWith('restarts') ? ['follower'] : ['leader', 'follower']) {
    test(`fragments are rebuilt when a ${role} ${name}`, async () => {
      const world = new NodeWorld(3);
      try {
        const [first] = await world.startAll([1, 2, 3], { shards: 1, engine });
        const client = await clientOf(world);
        const keys = Array.from({ length: 6 }, (_, at) => Buffer.from(`film ${at}`));
        for (const key of keys) await client.put(key, value.subarray(0, 2 * MiB));
        const leader = must(first.status().groups[1]?.leader, 'the shard was written to');
        const victim = role === 'leader' ? leader : (leader % 3) + 1;
        // A value lies on two of the nodes, and a slow node may get none.
        await until('a fragment at the node', async () => {
          if (existsSync(join(world.folder(victim), 'device-0'))) return true;
          await client.put(must(keys[0], 'there are keys'), value.subarray(0, 2 * MiB));
          return false;
        });
        await client.blobs.repair({ kind: 'survey' }, () => undefined);
        await lose(world, victim);
        for (const key of keys) {
          await until('the repair', async () => (await client.stat(key))?.large?.present === 2);
        }
        await client.close();
      } finally {
        await world.close();
      }
    });
  }
}

test('a scrub finds that volumes were deleted, and their fragments are rebuilt', async () => {
  const world = new NodeWorld(3);
  try {
    await world.startAll([1, 2, 3], { shards: 1 });
    const client = await clientOf(world);
    const keys = Array.from({ length: 6 }, (_, at) => Buffer.from(`film ${at}`));
    for (const key of keys) await client.put(key, value.subarray(0, 2 * MiB));
    const scrub = () => client.blobs.repair({ kind: 'scrub' }, () => undefined);
    await scrub();
    const volumes = join(world.folder(1), 'device-0', 'volumes');
    for (const name of readdirSync(volumes)) rmSync(join(volumes, name));
    await scrub();
    for (const key of keys) {
      await until('the repair', async () => (await client.stat(key))?.large?.present === 3);
    }
    await client.close();
    await world.stop(2);
    const later = await clientOf(world);
    for (const key of keys) assert.is((await later.get(key))?.length, 2 * MiB);
    await later.close();
  } finally {
    await world.close();
  }
});

test('a split keeps lost large values; errors name them, and writes heal', async () => {
  const world = new NodeWorld(1);
  const keys = Array.from({ length: 6 }, (_, at) => Buffer.from(`film${at}`));
  const { keep } = ClusterValues.prototype;
  let refusals = 0;
  try {
    await world.startAll([1], { shards: 1, peers: undefined });
    const client = await clientOf(world);
    for (const one of keys) await client.put(one, value.subarray(0, 2 * MiB));
    await client.close();
    await world.stop(1);
    const device = join(world.folder(1), 'device-0');
    renameSync(device, join(world.root, 'away'));
    const [again] = await world.startAll([1], { shards: undefined, peers: undefined });
    // As a node of the earlier release, which does not know that the values are moved.
    ClusterValues.prototype.keep = function (manifests) {
      refusals++;
      return keep.call(this, manifests, false);
    };
    await world.change({ kind: 'split', shard: 1 });
    await world.until(() => refusals > 0);
    const reader = await clientOf(world);
    while (!JSON.stringify((await again.health()).activities).includes('were lost before')) {
      await reader.put(key, key);
    }
    for (const one of keys) assert.is((await reader.stat(one))?.bytes, 2 * MiB);
    ClusterValues.prototype.keep = keep;
    await world.until(() => again.status().shards.length === 3);
    while ((await again.health()).activities.some(({ kind }) => kind === 'split')) {
      await reader.put(key, key);
    }
    for (const one of keys) assert.is((await reader.stat(one))?.bytes, 2 * MiB);
    const failure = await reader.get(must(keys[0], 'the first')).catch(messageOf);
    assert.match(String(failure), 'The value of the key "film0" cannot be read.');
    while ((await again.health()).verdict !== 'failed') await reader.put(key, key);
    assert.not.match(JSON.stringify(await again.health()), 'film');
    for (const one of keys) await reader.put(one, key);
    while ((await again.health()).verdict === 'failed') await new Promise(setImmediate);
    await reader.close();
  } finally {
    await world.close();
  }
});

test.run();
