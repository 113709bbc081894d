/** Nodes finish a clear whose client has died, beside a failover, a power cut or a split. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { Themis } from '../../../src/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { DirectedCluster } from './directed-cluster.ts';
import { publicStoreOf } from './isolation-user.ts';

/** Keys of this length fill several commands in each shard. */
const keys = Array.from({ length: 140 }, (_, at) => `${100 + at}`.padEnd(2_000, '.'));
const later = keys.filter((_, at) => at % 20 === 19);
const put = (key: string) => ({ type: 'put', key, value: 'v' }) as const;

function reconnect(cluster: DirectedCluster): Themis {
  const { client, run } = cluster;
  client.start();
  run.until(60_000, 'the client connects', () => (client.store === null ? 'it waits' : null));
  return cluster.wait(publicStoreOf(must(client.store, 'it is connected'), run.scheduler));
}

/** Each runs just after the client has died. */
const faults: Record<string, (cluster: DirectedCluster) => void> = {
  'nothing else': () => undefined,
  'the kill of a leader': (cluster) => {
    const leader = cluster.leaderOf(1);
    leader.end('killed');
    cluster.pass(3_000);
    leader.start();
    cluster.whenWhole();
  },
  'a power cut at all nodes': (cluster) => {
    for (const machine of cluster.machines) machine.end('power');
    for (const machine of cluster.machines) machine.start();
    cluster.whenWhole();
  },
  'a split': (cluster) => {
    const ends = () =>
      cluster.machines.flatMap(({ events }) => events).filter((e) => e.event === 'split ended');
    const before = ends().length;
    cluster.wait(cluster.change({ kind: 'split', shard: 1 + before }));
    cluster.run.until(60_000, 'the split', () => (ends().length > before ? null : 'it runs'));
  },
};

/** How the next kill moves, by the point at which the last has met its clear. */
const stepsMs = { before: 5, amid: 1, after: -2 };

/** Kills the client `afterMs` into its clear. `amid`: the nodes have deleted keys for it. */
function interrupt(cluster: DirectedCluster, afterMs: number, fault: string): keyof typeof stepsMs {
  const first = reconnect(cluster);
  for (let at = 0; at < keys.length; at += 20) {
    cluster.wait(first.batch(keys.slice(at, at + 20).map(put)));
  }
  let isAnswered = false;
  void first.clear().then(() => {
    isAnswered = true;
  });
  cluster.pass(afterMs);
  cluster.client.vanish();
  must(faults[fault], 'a fault')(cluster);
  const db = reconnect(cluster);
  cluster.wait(db.batch(later.map(put)));
  cluster.pass(2 * limits.clearTakeoverMs);
  const left = cluster.wait(db.keys().all());
  const isCleared = isAnswered || left.length < keys.length;
  const short = (all: readonly string[]) => all.map((key) => key.slice(0, 3));
  assert.deepEqual(short(left), short(isCleared ? later : keys), `after ${afterMs} ms`);
  if (isAnswered) return 'after';
  return isCleared ? 'amid' : 'before';
}

for (const fault of Object.keys(faults)) {
  for (const shards of [1, 3]) {
    test(`a clear of ${shards} shards is whole after the death of its client and ${fault}`, () => {
      const script = (cluster: DirectedCluster): void => {
        let finished = 0;
        for (let [tries, afterMs] = [0, 10]; finished < 2; tries++) {
          assert.ok(tries < 18, 'the client dies amid its clear');
          const point = interrupt(cluster, afterMs, fault);
          if (point === 'amid') finished++;
          afterMs += stepsMs[point];
        }
      };
      return DirectedCluster.with(shards, script, {}, { layout: { shards } });
    });
  }
}

test.run();
