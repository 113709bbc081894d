/** Each change of the members ends while every disk is slow, and takes effect once. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { must } from '../../../src/runtime/base/index.js';
import { location } from '../engine/engine-disk.js';
import { DirectedCluster } from './directed-cluster.js';
import type { SimMachine } from './sim-machine.js';
import { whyNotVoters } from './whole-nodes.js';

const patienceMs = 600_000;
const layout = { shards: 1 };

function follower(cluster: DirectedCluster): SimMachine {
  const leaders = [0, 1].map((shard) => cluster.leaderOf(shard));
  return must(
    cluster.machines.find((one) => !leaders.includes(one)),
    'two groups have two leaders at most',
  );
}

/** Each returns the incarnations of the nodes afterwards, sorted. */
const changes: Record<string, (cluster: DirectedCluster) => number[]> = {
  'a node is replaced': (cluster) => {
    const machine = follower(cluster);
    machine.end('killed');
    machine.disk.remove(location);
    machine.healing.retired();
    machine.start();
    return [1, 1, 2];
  },
  'a node is added': (cluster) => {
    cluster.addMachine();
    return [1, 1, 1, 1];
  },
  'a leader restarts': (cluster) => {
    const machine = cluster.leaderOf(0);
    machine.end('killed');
    machine.start();
    return [1, 1, 1];
  },
};

for (const syncMsMax of [1_500, 8_000]) {
  for (const [name, change] of Object.entries(changes)) {
    test(`${name} beside syncs of up to ${syncMsMax} ms`, () => {
      const script = (cluster: DirectedCluster): void => {
        const { machines, run } = cluster;
        for (const machine of machines) machine.slowDown(syncMsMax / 2);
        const wanted = change(cluster);
        run.until(patienceMs, 'all nodes vote', () => whyNotVoters(machines));
        const { nodes } = must(cluster.leaderOf(0).node, 'it runs').status();
        assert.deepEqual(nodes.map(({ incarnation }) => incarnation).sort(), wanted);
      };
      return DirectedCluster.with(1, script, {}, { layout });
    });
  }
}

test.run();
