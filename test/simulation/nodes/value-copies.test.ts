/** No signal of a cluster says "done" while a large value has fewer copies than a small one. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import { LocalFragments } from '../../../src/cluster/replica/values/local-fragments.ts';
import { Deferred, MiB, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { ShardRepair } from '../../../src/storage/blob/shard-repair.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimMachine } from './sim-machine.ts';

const keys = Array.from({ length: 6 }, (_, at) => `film ${at}`);
const filmOf = (key: string) => Buffer.alloc(MiB + 1, key);
const asBytes = { valueEncoding: 'buffer' } as const;

function write(cluster: DirectedCluster): void {
  for (const key of keys) cluster.wait(cluster.db.put(key, filmOf(key), asBytes));
}

function untilLost(cluster: DirectedCluster, machine: SimMachine): void {
  const state = () => cluster.leaderOf(0).node?.status().nodes[machine.number - 1]?.state;
  for (let second = 0; state() !== 'LOST'; second++) {
    assert.ok(second < 60, 'the node is marked as lost');
    cluster.pass(1_000);
  }
}

/** Asks the nodes in turn until one is healthy, and checks each answer against the devices. */
function untilHealthy(cluster: DirectedCluster): void {
  const { machines } = cluster;
  const deadlineMs = cluster.nowMs + 30_000;
  for (let turn = 0; ; turn++) {
    cluster.pass(10);
    const { node } = must(machines[turn % machines.length], 'a machine');
    if (node?.status().phase !== 'ready') continue;
    const { verdict, sentence, nodes, mayFail } = cluster.wait(node.health());
    assert.ok(cluster.nowMs < deadlineMs, `the copies are made without delay: ${sentence}`);
    // This node has not learned of the new ones yet.
    if (nodes.length < machines.length) continue;
    const counts = machines.map(({ fragments }) => fragments?.count ?? 0);
    const isWhole = counts.every((count) => count === keys.length);
    const facts = `the nodes have ${counts} copies: ${sentence}`;
    assert.ok(isWhole || verdict !== 'healthy', `healthy too early, ${facts}`);
    const holders = counts.filter((count) => count === keys.length).length;
    assert.ok(mayFail < holders, `too many may fail, ${facts}`);
    if (verdict === 'healthy') return;
  }
}

type Change = (cluster: DirectedCluster, follower: SimMachine) => void;

/** Each leaves nodes with the small values, or on their way to them, and without the large ones. */
const changes: Record<string, [nodes: number, Change]> = {
  'one node grows to three': [
    1,
    (cluster) => {
      write(cluster);
      cluster.addMachine();
      cluster.addMachine();
    },
  ],
  'the survey is slower than the new replicas': [
    1,
    (cluster) => {
      write(cluster);
      const [{ survey }, slow] = [ShardRepair.prototype, new Deferred()];
      ShardRepair.prototype.survey = function (...given) {
        return slow.promise.then(() => survey.apply(this, given));
      };
      try {
        cluster.addMachine();
        cluster.addMachine();
        cluster.whenWhole();
        cluster.pass(10_000);
        const { sentence } = cluster.wait(must(cluster.leaderOf(0).node, 'it runs').health());
        assert.match(sentence, /their survey has not ended/);
      } finally {
        ShardRepair.prototype.survey = survey;
        slow.resolve();
      }
    },
  ],
  'a node is replaced': [
    3,
    (cluster, follower) => {
      write(cluster);
      follower.retire();
      follower.start();
    },
  ],
  'a lost node is replaced': [
    3,
    (cluster, follower) => {
      write(cluster);
      follower.retire();
      untilLost(cluster, follower);
      follower.start();
    },
  ],
  'a node returns from an outage': [
    3,
    (cluster, follower) => {
      follower.end('power');
      cluster.pass(4_000);
      write(cluster);
      follower.start();
    },
  ],
  'a lost node returns': [
    3,
    (cluster, follower) => {
      follower.end('power');
      untilLost(cluster, follower);
      write(cluster);
      cluster.pass(2_000);
      follower.start();
    },
  ],
  'writes leave out a node that stays connected': [
    3,
    (cluster, follower) => {
      const { append } = LocalFragments.prototype;
      LocalFragments.prototype.append = function (...given) {
        if (this !== follower.fragments) return append.apply(this, given);
        return Promise.reject(new ThemisError('THEMIS_OVERLOADED', 'The node is busy.'));
      };
      try {
        write(cluster);
      } finally {
        LocalFragments.prototype.append = append;
      }
      // A replica, too, may lag for a few seconds and still count.
      cluster.pass(limits.valuePollMs + 100);
    },
  ],
};

for (const [name, [nodes, change]] of Object.entries(changes)) {
  test(`health waits for the copies of large values when ${name}`, async () => {
    const script = (cluster: DirectedCluster): void => {
      const leader = cluster.leaderOf(1);
      change(cluster, cluster.machines.find((one) => one !== leader) ?? leader);
      untilHealthy(cluster);
      // The client learns of the new nodes.
      cluster.wait(cluster.db.health());
      leader.retire();
      for (const key of keys) {
        const value = cluster.wait(cluster.db.get<string, Buffer>(key, asBytes));
        assert.ok(value?.equals(filmOf(key)), key);
      }
    };
    const layout = { nodes, shards: 2, nodeLostMs: 10_000 };
    await DirectedCluster.with(1, script, { compression: false }, { layout, isObserved: true });
  });
}

test.run();
