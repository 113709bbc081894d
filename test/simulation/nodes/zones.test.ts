/** Health names a zone that the cluster cannot lose, until its data has spread. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { ShardTerritory } from '../../../src/cluster/replica/shard/shard-territory.ts';
import { Deferred, MiB, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import type { Health } from '../../../src/store/contract/index.ts';
import { DirectedCluster } from './directed-cluster.ts';

/** A split of shard 1 moves all of them. */
const keys = ['film0', 'film1', 'film2'];
const filmOf = (key: string) => Buffer.alloc(MiB + 1, key);
const asBytes = { valueEncoding: 'buffer' } as const;

function inZones(
  zones: string,
  nodes: number,
  redundancy: '2+1' | '3+2' | undefined,
  script: (cluster: DirectedCluster) => void,
) {
  const layout = { zones, nodes, shards: 1, nodeLostMs: 5_000 };
  const engine = { compression: false, redundancy };
  const written = (cluster: DirectedCluster): void => {
    for (const key of keys) cluster.wait(cluster.db.put(key, filmOf(key), asBytes));
    script(cluster);
  };
  return DirectedCluster.with(1, written, engine, { layout, isObserved: true });
}

/** Passes time until the health of node 1 is as wanted. */
function healthWhen(cluster: DirectedCluster, isWanted: (health: Health) => boolean): Health {
  const { observer } = must(cluster.machines[0], 'a node').node as NodeProcess;
  for (let seconds = 0; ; seconds++) {
    cluster.pass(1_000);
    const health = cluster.wait(observer.health());
    if (isWanted(health)) return health;
    assert.ok(seconds < 400, health.findings.join(' '));
  }
}

function assertSurvives(cluster: DirectedCluster, lost: readonly number[]): void {
  for (const { number } of cluster.machines) {
    if (lost.includes(number)) cluster.machines[number - 1]?.end('power');
  }
  cluster.wait(cluster.db.put('written', 'without the zone'));
  for (const key of keys) {
    const value = cluster.wait(cluster.db.get<string, Buffer>(key, asBytes));
    assert.ok(value?.equals(filmOf(key)), key);
  }
}

test('a zone with a majority is named after another zone is lost, until that returns', () =>
  inZones('aabc', 4, '2+1', (cluster) => {
    healthWhen(cluster, ({ verdict }) => verdict === 'healthy');
    const last = must(cluster.machines[3], 'the node of zone c');
    last.end('power');
    const { criticalZones } = healthWhen(cluster, ({ groups, shards }) => {
      const hasMoved = groups.every(({ replicas }) => replicas.every(({ node }) => node !== 4));
      return hasMoved && shards[0]?.documentsHealthy === keys.length;
    });
    const named = criticalZones?.map(({ zone, groups }) => [zone, groups]);
    assert.deepEqual(named, [['a', [0, 1]]]);
    healthWhen(cluster, (health) => health.criticalZones?.[0]?.largeValues === keys.length);
    last.start();
    const health = healthWhen(cluster, ({ verdict }) => verdict === 'healthy');
    assert.equal(health.criticalZones, undefined);
    assertSurvives(cluster, [1, 2]);
  }));

test('a default code that the zones cannot spread is replaced by copies', () =>
  // Six nodes in two zones write 3 + 2.
  inZones('aaaaabc', 6, undefined, (cluster) => {
    cluster.addMachine();
    healthWhen(cluster, (health) => health.verdict === 'healthy' && health.nodes.length === 7);
    assertSurvives(cluster, [1, 2, 3, 4, 5]);
  }));

test('a chosen code that the zones cannot spread keeps a zone critical, until a node joins', () =>
  inZones('aaaaabcb', 6, '3+2', (cluster) => {
    cluster.addMachine();
    const { criticalZones, verdict } = healthWhen(cluster, (health) => {
      return health.activities.length === 0 && health.criticalZones?.[0]?.groups.length === 0;
    });
    assert.equal(verdict, 'degraded');
    assert.deepEqual(criticalZones, [{ zone: 'a', groups: [], largeValues: keys.length }]);
    cluster.addMachine();
    healthWhen(cluster, (health) => health.verdict === 'healthy' && health.nodes.length === 8);
    assertSurvives(cluster, [1, 2, 3, 4, 5]);
  }));

test('after a slow split, the new shard reports the values that it has taken', () =>
  inZones('aab', 3, undefined, (cluster) => {
    const { entries } = ShardTerritory.prototype;
    const gate = new Deferred();
    ShardTerritory.prototype.entries = async function (...given) {
      await gate.promise;
      return entries.apply(this, given);
    };
    try {
      cluster.wait(cluster.change({ kind: 'split', shard: 1 }));
      cluster.leaderOf(2);
      // Its first survey finds nothing.
      cluster.pass(3 * limits.valuePollMs);
      gate.resolve();
    } finally {
      ShardTerritory.prototype.entries = entries;
    }
    const beganMs = cluster.nowMs;
    healthWhen(cluster, ({ shards }) => (shards[1]?.documentsScanned ?? 0) > 0);
    assert.ok(cluster.nowMs - beganMs < limits.surveyIntervalMs / 10, 'it does not wait its turn');
  }));

test.run();
