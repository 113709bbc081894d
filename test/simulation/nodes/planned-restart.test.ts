/** A restart leaves no commit in doubt and ends no open reader, and a long batch deposes nobody. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import { ReplicaService } from '../../../src/cluster/replica/service/replica-service.ts';
import type { Themis } from '../../../src/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { testProbes } from '../probe-table.ts';
import { DirectedCluster } from './directed-cluster.ts';
import type { SimMachine } from './sim-machine.ts';

const keysOf = (name: string) => Array.from({ length: 6 }, (_, at) => `${name}${'s'.repeat(at)}`);

/** Each sets its keys to `count`. One that took effect twice, or not at all, finds other values. */
const commits: Record<string, (db: Themis, name: string, count: number) => Promise<unknown>> = {
  conditional: (db, name, count) => db.put(`${name} ${count}`, '', { ifAbsent: true }),
  versioned: async (db, name, count) => {
    const version = await db.putVersioned(name, `${count}`);
    const next = await db.putVersioned(name, `${count}`, { ifVersion: version });
    assert.equal(next, (await db.getEntry(name))?.version);
  },
  batch: async (db, name, count) => {
    const keys = keysOf(name);
    await db.batch(keys.map((key) => ({ type: 'put', key, value: `${count}` })));
    assert.deepEqual(new Set(await db.getMany(keys)), new Set([`${count}`]));
  },
  'one shard': increments('two-phase', (name) => [name]),
  'two-phase': increments('two-phase', keysOf),
  percolator: increments('percolator', keysOf),
  'three-phase': increments('three-phase', keysOf),
};

function increments(
  protocol: 'two-phase' | 'percolator' | 'three-phase',
  keys: (name: string) => string[],
) {
  return async (db: Themis, name: string, count: number): Promise<void> => {
    const before = await db.transaction(
      async (tx) => {
        const values = await tx.getMany(keys(name));
        for (const key of keys(name)) await tx.put(key, `${count}`);
        return new Set(values.map((value) => Number(value ?? 0)));
      },
      { protocol, timeoutMs: 20_000 },
    );
    assert.deepEqual(before, new Set([count - 1]), name);
  };
}

/** Makes each kind of commit until `fault` has run. */
function underCommits(cluster: DirectedCluster, round: number, fault: () => void): void {
  const kinds = Object.entries(commits);
  const counts = kinds.map(() => 0);
  const end = cluster.repeat(kinds.length, (loop) => {
    const [name, commit] = must(kinds[loop], 'a kind');
    const count = must(counts[loop], 'a count') + 1;
    counts[loop] = count;
    return commit(cluster.db, `${name} ${round}`, count);
  });
  cluster.pass(60 + cluster.run.random.stream(`round ${round}`).below(40));
  fault();
  end();
}

function stop(cluster: DirectedCluster, { node }: SimMachine): void {
  const running = must(node, 'it runs');
  cluster.wait(running.drain().then(() => running.stop()));
}

function startAgain(cluster: DirectedCluster, machine: SimMachine): void {
  cluster.pass(10);
  machine.start();
  cluster.whenWhole();
}

const faults: Record<string, (cluster: DirectedCluster, leader: SimMachine) => void> = {
  'is killed': (_, leader) => leader.end('killed'),
  'loses power': (_, leader) => leader.end('power'),
  // Its commits succeed, and their answers are lost.
  'loses power while its answers are under way': (cluster, leader) => {
    cluster.land.delay(leader.address, cluster.client.name, 100);
    cluster.pass(150);
    leader.end('power');
    cluster.land.delay(leader.address, cluster.client.name, 0);
  },
};

for (const [name, fault] of Object.entries(faults)) {
  test(`each commit takes effect once, and says so, when its leader ${name}`, () =>
    DirectedCluster.with(1, (cluster) => {
      for (let round = 0; round < 4; round++) {
        const leader = cluster.leaderOf(1 + round);
        underCommits(cluster, round, () => fault(cluster, leader));
        startAgain(cluster, leader);
      }
    }));
}

test('a put whose answer is lost takes effect once', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db, land, client } = cluster;
    cluster.wait(db.put('key', 'first'));
    const watch = db.watch({ gte: 'key', lte: 'key' });
    cluster.wait(watch.started());
    const leader = cluster.leaderOf(1);
    land.delay(leader.address, client.name, 1_000);
    const put = db.put('key', 'unanswered');
    cluster.pass(150);
    leader.end('power');
    cluster.wait(put.then(() => db.put('key', 'last')));
    const next = () => cluster.wait(watch.next()).value?.changes[0]?.value;
    assert.deepEqual([next(), next()], ['unanswered', 'last']);
    cluster.wait(watch.close());
  }));

test('a commit that arrives under a later ballot is refused, so a "no" of the log is final', () =>
  DirectedCluster.with(1, (cluster) => {
    const { leader } = must(cluster.client.store, 'it is connected').routeTo(1);
    const part = { shard: 1, reads: { tracked: null }, ticket: null };
    const parts = [{ ...part, operations: [{ type: 'del', key: Buffer.from('a') }] } as const];
    const late = { name: 'late', protocol: 'two-phase', parts, ballot: 1 } as const;
    const sent = leader.call(({ coordinator }) => must(coordinator, 'it is remote').commit(late));
    assert.equal(cluster.wait(sent)?.code, 'THEMIS_NOT_LEADER');
  }));

test('no commit fails in a drained restart', () =>
  DirectedCluster.with(1, (cluster) => {
    const leader = cluster.leaderOf(1);
    underCommits(cluster, 0, () => stop(cluster, leader));
  }));

test('a drain waits for open iterators and snapshots, up to its limit', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db } = cluster;
    const keys = Array.from({ length: 600 }, (_, at) => `key ${1_000 + at}`);
    const value = 'v'.repeat(1_000);
    for (let at = 0; at < keys.length; at += 50) {
      cluster.wait(Promise.all(keys.slice(at, at + 50).map((key) => db.put(key, value))));
    }
    const [iterator, snapshot] = [db.iterator(), db.snapshot()];
    cluster.wait(Promise.all([iterator.next(), db.get('key', { snapshot })]));
    const leader = cluster.leaderOf(1);
    const node = must(leader.node, 'it runs');
    cluster.wait(node.drain({ readersMs: 500 }));
    const stopped = node.drain({ readersMs: 3_600_000 }).then(() => node.stop());
    cluster.pass(3_000);
    cluster.wait(Promise.all(keys.slice(0, 20).map((key) => db.del(key))));
    assert.equal(cluster.wait(iterator.all()).length, keys.length - 1);
    cluster.pass(3_000);
    assert.deepEqual(new Set(cluster.wait(db.getMany(keys, { snapshot }))), new Set([value]));
    cluster.wait(snapshot.close());
    cluster.wait(stopped);
  }));

test('a batch that stalls its leader for two seconds does not depose it', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db, machines } = cluster;
    const seen = machines.map(({ events }) => events.length);
    const { write } = ReplicaService.prototype;
    let stalls = 0;
    const stall = (node: number): void => {
      stalls++;
      cluster.pause(must(machines[node - 1], 'a node'), 2_000);
    };
    ReplicaService.prototype.write = function (one) {
      if (one.operations.length > 100) stall(this.node);
      return write.call(this, one);
    };
    try {
      const batch = Array.from({ length: limits.longWriteOperations }, (_, at) => {
        return { type: 'del', key: `{a}${at}` } as const;
      });
      cluster.wait(db.batch(batch));
    } finally {
      ReplicaService.prototype.write = write;
    }
    cluster.pass(1_000);
    const events = machines.flatMap(({ events }, at) => events.slice(seen[at]));
    assert.deepEqual([stalls, events.filter(({ event }) => event === 'leader lost')], [1, []]);
    const beganMs = cluster.nowMs;
    cluster.leaderOf(1).end('power');
    cluster.leaderOf(1);
    assert.ok(cluster.nowMs - beganMs < 1_500, 'the usual timeout applies after the batch');
  }));

testProbes(test, import.meta.url);
test.run();
