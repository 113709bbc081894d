/** All logs of a cluster hold the same commands. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentBytesOf } from '../../../src/storage/wal/index.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const MiB = 2 ** 20;

function sized(segmentBytes?: number) {
  return { engine: { computeThreads: 1, segmentBytes } };
}

function sizesOf(world: NodeWorld): number[] {
  const { fileSystem, kernel } = world.machine;
  return [...world.running.keys()].sort().map((node) => {
    return segmentBytesOf(fileSystem, world.folder(node), kernel.kernel);
  });
}

async function refusalOf(world: NodeWorld, node: number, segmentBytes: number): Promise<string> {
  const started = await world.start(node, { ...sized(segmentBytes), peers: world.peers });
  const refusal = await started.whenReady().then(() => 'it serves', String);
  await world.stop(node);
  return refusal;
}

test('a node with an empty folder takes the size of the cluster, or is refused', async () => {
  const world = new NodeWorld(3, 'virtual');
  try {
    await world.start(1, sized(MiB));
    await world.start(2, sized());
    assert.match(await refusalOf(world, 3, 2 * MiB), /has segmentBytes 1048576, .* with 2097152/);
    await world.startAll([3], sized(MiB), [1, 2]);

    await world.stop(1);
    world.machine.fileSystem.removeTree(world.folder(1));
    assert.match(await refusalOf(world, 1, 64 * MiB), /Start it with 1048576/);
    await world.startAll([1], sized());

    assert.match(await refusalOf(world, 4, MiB / 2), /Start it with 1048576/);
    assert.is(world.running.get(2)?.status().nodes.length, 3, 'the refused node has no name');
    await world.startAll([4], sized());
    assert.equal(sizesOf(world), [MiB, MiB, MiB, MiB]);
  } finally {
    await world.close();
  }
});

test('sizes that hold the longest command may differ', async () => {
  const world = new NodeWorld(2, 'virtual');
  try {
    await world.start(1, sized(18 * MiB));
    await world.startAll([2], sized(32 * MiB), [1]);
    assert.equal(sizesOf(world), [18 * MiB, 32 * MiB]);
  } finally {
    await world.close();
  }
});

test.run();
