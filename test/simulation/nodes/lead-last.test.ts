/** A node with `leadLast` leads only while no other can. */
// long: a simulated cluster for each test
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { must } from '../../../src/runtime/base/index.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimMachine } from './sim-machine.ts';

/** The metadata shard, and four shards. */
const groups = [0, 1, 2, 3, 4];
const settleMs = 8_000;

/** Busy nodes spread their leaders, so each would otherwise get some. */
function withLast(leadingLast: number[], script: (cluster: DirectedCluster) => void) {
  return DirectedCluster.with(1, script, {}, { layout: { leadingLast, areBusy: true } });
}

function ledBy({ node }: SimMachine): number {
  return node?.status().groups.filter(({ role }) => role === 'leader').length ?? 0;
}

/** Fails if the machine leads at any time of the period. */
function assertFollows(cluster: DirectedCluster, machine: SimMachine, periodMs: number): void {
  for (let ms = 0; ms < periodMs; ms += 50) {
    assert.equal(ledBy(machine), 0, `it leads after ${ms} ms`);
    cluster.pass(50);
  }
}

const departures: Record<string, (cluster: DirectedCluster, leader: SimMachine) => void> = {
  'loses power': (_, leader) => leader.end('power'),
  drains: (cluster, { node }) => {
    const running = must(node, 'it runs');
    running.drain().then(() => running.stop(), cluster.run.fail);
  },
};

for (const [how, depart] of Object.entries(departures)) {
  test(`it never leads while each other node ${how} and returns`, () =>
    withLast([1], (cluster) => {
      const [last, ...others] = cluster.machines as [SimMachine, ...SimMachine[]];
      for (const other of others) {
        assert.ok(ledBy(other) > 0, 'the others share the leaders');
        depart(cluster, other);
        assertFollows(cluster, last, 4_000);
        cluster.wait(cluster.db.put('key', how));
        other.start();
        assertFollows(cluster, last, settleMs);
      }
    }));
}

test('such nodes lead while the only other one is away, and then hand every group back', () =>
  withLast([1, 2], (cluster) => {
    const near = must(cluster.machines[2], 'a third node');
    assert.equal(ledBy(near), groups.length);
    near.end('power');
    for (const group of groups) cluster.leaderOf(group);
    cluster.wait(cluster.db.put('key', 'without it'));
    near.start();
    cluster.pass(settleMs);
    assert.equal(ledBy(near), groups.length);
    assert.equal(cluster.wait(cluster.db.get('key')), 'without it');
  }));

test('a cluster of such nodes spreads its leaders as any other, and leaves them', () =>
  withLast([1, 2, 3], (cluster) => {
    const before = cluster.machines.map(ledBy);
    assert.ok(before.every((count) => count > 0));
    const seen = cluster.machines.map(({ events }) => events.length);
    cluster.pass(settleMs);
    const events = cluster.machines.flatMap(({ events }, at) => events.slice(seen[at]));
    assert.deepEqual(
      events.filter(({ event }) => event.startsWith('leader')),
      [],
    );
  }));

test.run();
