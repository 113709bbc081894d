/** Clusters that get another node, lose one, and give one up. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { RunningNode } from '../../../src/cluster/member/index.ts';
import { clientOver } from '../../api/client/client-over.ts';
import { descriptionBy } from '../../api/server/client-of.ts';
import { pass } from '../../fixtures/virtual-runtime.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

/** Replicas of each node that vote, as the leaders have committed them. */
function loads(world: NodeWorld): number[] {
  const voters = [...world.running.values()].flatMap((node) => {
    const led = node.status().groups.filter(({ isServing }) => isServing);
    return led.flatMap((group) => group.voters.map((voter) => voter.node));
  });
  return [1, 2, 3, 4].map((node) => voters.filter((voter) => voter === node).length);
}

/** Shards that a node leads, at most. */
function mostLed(world: NodeWorld): number {
  const led = [...world.running.values()].map((node) => {
    return node.status().groups.filter(({ group, isServing }) => group > 0 && isServing).length;
  });
  return Math.max(...led);
}

/** Replicas without a vote that still have data. */
function leftovers(world: NodeWorld): number {
  const groups = [...world.running.values()].flatMap((node) => node.status().groups);
  return groups.filter(({ role, applied }) => role === 'none' && applied > 0).length;
}

/** Findings that no fault explains would stay. */
async function untilHealthy(world: NodeWorld): Promise<void> {
  const [seen] = [...world.running.values()] as [RunningNode];
  for (let health = await seen.health(); health.verdict !== 'healthy';) {
    assert.not.match(health.findings.join(), /rebuilt/);
    await pass(20);
    health = await seen.health();
  }
}

function stateOf(world: NodeWorld, node: number): string | undefined {
  const [seen] = [...world.running.values()] as [RunningNode];
  return seen.status().nodes.find((record) => record.node === node)?.state;
}

test('a node joins and takes its share; a lost one is replaced; one leaves', async () => {
  const world = new NodeWorld(3, 'virtual');
  world.nodeLostMs = 1_500;
  // Idle nodes would gather the leaders at one of them.
  world.areBusy = true;
  try {
    await world.startAll([1, 2, 3]);
    await world.until(() => String(loads(world)) === '3,3,3,0');
    await world.until(() => mostLed(world) === 1);
    const [fourth] = await world.startAll([4]);
    assert.is(fourth.status().node, 4);
    await world.until(() => loads(world)[3] === 2);
    // What moved away leaves nothing behind, and nobody stands for election there.
    await world.until(() => leftovers(world) === 0);
    await untilHealthy(world);
    await world.stop(1);
    await world.until(() => String(loads(world)) === '0,3,3,3');
    assert.is(stateOf(world, 1), 'LOST');
    await world.startAll([1]);
    await world.until(() => (loads(world)[0] ?? 0) > 0);
    await world.change({ kind: 'remove', node: 2 });
    await world.until(() => stateOf(world, 2) === 'LEFT');
    await world.until(() => String(loads(world)) === '3,0,3,3');
    await world.stop(2);
    await untilHealthy(world);
  } finally {
    await world.close();
  }
});

test('a node that nobody reaches stays joining', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    const [first] = await world.startAll([1]);
    await world.start(2, { advertise: '127.0.0.1:7199' });
    const second = () => world.running.get(1)?.status().nodes[1];
    await world.until(() => second() !== undefined);
    // Node 3 is admitted in a later round than node 2 would have been.
    await world.startAll([3], { peers: [first.address] });
    await world.until(() => first.status().nodes[2]?.state === 'ACTIVE');
    assert.is(second()?.state, 'JOINING');
  } finally {
    await world.close();
  }
});

test('a client measures a node that has joined since its last call', async () => {
  const world = new NodeWorld(1, 'virtual');
  try {
    const [first] = await world.startAll([1]);
    const links = world.land.links();
    const describe = () => ({ ...descriptionBy(first), revision: first.status().nodes.length });
    const client = await clientOver(
      describe,
      {
        openSession: (address) => links.openSession(address),
        close: () => links.close(),
      },
      world.runtime(),
    );
    await world.startAll([2]);
    await world.until(() => first.status().nodes.length === 2);
    const { answers } = await client.observe({ sums: [0], slotSeconds: 0 });
    assert.equal(
      answers.map(({ node }) => node),
      [1, 2],
    );
    await client.close();
  } finally {
    await world.close();
  }
});

test('draining nodes lead only while no other node can', async () => {
  const world = new NodeWorld(3, 'virtual');
  const isLed = ({ leader }: { leader: number | null }) => leader !== null && leader !== 3;
  try {
    const [first, ...others] = await world.startAll([1, 2, 3]);
    for (const node of [first, ...others]) await node.drain();
    await world.stop(3);
    await world.until(() => first.status().groups.every(isLed));
    await world.startAll([3]);
    await world.until(() => first.status().groups.every(({ leader }) => leader === 3));
  } finally {
    await world.close();
  }
});

test.run();
