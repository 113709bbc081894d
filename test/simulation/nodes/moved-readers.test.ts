/** Iterators and snapshots keep their point in time while nodes restart, or fail as a whole. */
// long: a simulated cluster for each test
// The diffs of uvu read the clock, which a simulation refuses.

import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { NodeProcess } from '../../../src/cluster/member/start/node-process.ts';
import { ClusterValues } from '../../../src/cluster/replica/values/cluster-values.ts';
import { MovableCut } from '../../../src/cluster/router/cuts/movable-cut.ts';
import type { Themis } from '../../../src/index.ts';
import { MetadataClient, RpcClient } from '../../../src/network/rpc/index.ts';
import { codeOf, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { pause } from '../../../src/runtime/io/index.ts';
import { testProbes } from '../probe-table.ts';
import { SimClock } from '../sim-clock.ts';
import { DirectedCluster } from './directed-cluster.ts';
import { SimLife } from './sim-life.ts';
import type { SimMachine } from './sim-machine.ts';

type Entries = [string, string][];
type EntryIterator = ReturnType<typeof iteratorOf>;
interface Range {
  readonly gt?: string;
  readonly lt?: string;
  readonly reverse?: boolean;
}

const drainMs = 20_000;
const batchKeys = 2_048;
const unavailable = { code: 'THEMIS_UNAVAILABLE' };
const keys = Array.from({ length: 400 }, (_, at) => `${at % 4 === 0 ? '{a}' : 'key '}${100 + at}`);
const ranges: readonly Range[] = [
  {},
  { gt: 'key 201', lt: 'key 451' },
  { gt: 'key 201', lt: 'key 451', reverse: true },
  { gt: '{a}1', lt: '{a}9' },
];

function iteratorOf(db: Themis, options: Range & { snapshot?: ReturnType<Themis['snapshot']> }) {
  return db.iterator<string, string>(options);
}

function within(all: Entries, { gt = '', lt = '~', reverse }: Range): Entries {
  const own = all.filter(([key]) => key > gt && key < lt).sort(([a], [b]) => (a < b ? -1 : 1));
  return reverse === true ? own.reverse() : own;
}

/** Unlike `all`, it leaves the iterator open. */
async function rest(iterator: EntryIterator): Promise<Entries> {
  const page = await iterator.nextv(50);
  return page.length === 0 ? [] : [...page, ...(await rest(iterator))];
}

/** Gives two of three keys a value. A TTL keeps even a short scan open at its node. */
function fill(cluster: DirectedCluster): Entries {
  const model = keys.filter((_, at) => at % 3 > 0).map((key): Entries[0] => [key, `old ${key}`]);
  const ttlMs = 3_600_000;
  cluster.wait(Promise.all(model.map(([key, value]) => cluster.db.put(key, value, { ttlMs }))));
  return model;
}

/** Stops the node as SIGTERM does. Returns how long the drain took. */
function stop(cluster: DirectedCluster, { node }: SimMachine, readersMs = drainMs): number {
  const [running, beganMs] = [must(node, 'it runs'), cluster.nowMs];
  cluster.wait(running.drain({ readersMs }));
  const tookMs = cluster.nowMs - beganMs;
  cluster.wait(running.stop());
  return tookMs;
}

/** Begins with the leader, so that the readers move several times. */
function restartAll(cluster: DirectedCluster, between = (): void => undefined): void {
  for (const left = new Set(cluster.machines); left.size > 0;) {
    const leader = cluster.leaderOf(1);
    const machine = left.has(leader) ? leader : must([...left][0], 'one is left');
    left.delete(machine);
    assert.ok(stop(cluster, machine) < drainMs / 2, 'the readers let the node go');
    cluster.pass(10);
    machine.start();
    cluster.whenWhole();
    cluster.wait(must(machine.node, 'it runs').whenReady());
    between();
  }
}

function lifeOf({ run }: DirectedCluster, name: string): SimLife {
  return new SimLife(name, new SimClock(run.scheduler, 1, 0));
}

/** Changes the keys in every way, and adds keys in transactions over shards, until it is ended. */
function write(cluster: DirectedCluster): () => number {
  const { db, run } = cluster;
  const { timers } = lifeOf(cluster, 'writers');
  const random = run.random.stream('writers');
  const key = () => must(keys[random.below(keys.length)], 'a key');
  let count = 0;
  const add = (protocol: 'two-phase' | 'percolator') => () => {
    const added = Array.from({ length: 3 }, () => `${key()} ${count++}`);
    const work = { protocol, timeoutMs: 20_000 };
    return db.transaction((tx) => Promise.all(added.map((one) => tx.put(one, 'added'))), work);
  };
  const changes = [
    () => db.put(key(), `new ${count++}`),
    () => db.del(key()),
    () => db.batch([key(), key()].map((one) => ({ type: 'put', key: one, value: 'batch' }))),
    () => db.clear({ gte: key(), limit: 2 }).catch(() => undefined), // It may lose its leader.
  ];
  const loops = [
    add('two-phase'),
    add('percolator'),
    () => must(changes[random.below(changes.length)], 'a change')(),
  ];
  return cluster.repeat(loops.length, async (loop) => {
    await must(loops[loop], 'a loop')();
    await pause(timers, 15);
  });
}

for (const seed of [1, 2, 3, 4]) {
  test(`readers keep their entries while all nodes restart under writes, seed ${seed}`, () =>
    DirectedCluster.with(seed, (cluster) => {
      const { db } = cluster;
      const model = fill(cluster);
      // With this seed, readers begin at several nodes.
      const other = must(
        cluster.machines.find((one) => one !== cluster.leaderOf(2)),
        'a follower',
      );
      if (seed === 2) cluster.leaderOf(2).handOver(2, other);
      cluster.pass(100);
      const snapshot = db.snapshot();
      const scans = ranges.flatMap((range) => {
        return [range, range, { ...range, snapshot }].map((options, kind) => {
          const iterator = iteratorOf(db, options);
          return { iterator, range, isIdle: kind === 0, read: [] as Entries };
        });
      });
      const names = db.keys();
      cluster.wait(db.get('key', { snapshot }));
      const endWrites = write(cluster);
      cluster.pass(200);
      // This one begins amid commits, so its first reading is the model.
      const amid = db.snapshot();
      const shown = cluster.wait(db.iterator({ snapshot: amid }).all());
      const { timers } = lifeOf(cluster, 'readers');
      const endReads = cluster.repeat(1, async () => {
        for (const { iterator, isIdle, read } of scans) {
          if (!isIdle) read.push(...(await iterator.nextv(1)));
        }
        await pause(timers, 100);
      });
      restartAll(cluster, () => {
        const values = keys.map((key) => new Map(model).get(key));
        assert.deepEqual(cluster.wait(db.getMany(keys, { snapshot })), values);
      });
      endReads();
      assert.ok(endWrites() > 100);
      assert.deepEqual(cluster.wait(db.iterator({ snapshot: amid }).all()), shown);
      assert.deepEqual(
        cluster.wait(names.all()),
        within(model, {}).map(([key]) => key),
      );
      for (const { iterator, range, read } of scans) {
        const wanted = within(model, range);
        assert.deepEqual([...read, ...cluster.wait(rest(iterator))], wanted);
        iterator.seek(must(wanted[1], 'an entry')[0]);
        assert.deepEqual(cluster.wait(rest(iterator)), wanted.slice(1));
      }
    }));
}

test('scans that begin while all nodes restart under writes go on at the new leaders', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db } = cluster;
    const { timers } = lifeOf(cluster, 'readers');
    fill(cluster);
    const scans = [
      () => db.iterator().all(),
      () => db.iterator({ gt: '{a}1', lt: '{a}9' }).all(),
      () => db.count(),
      () => db.transaction((tx) => tx.iterator({ gt: '{a}1', lt: '{a}2' }).all()),
      async () => {
        await using iterator = iteratorOf(db, {});
        while ((await iterator.nextv(50)).length > 0) await pause(timers, 20);
      },
      async () => {
        await using snapshot = db.snapshot();
        await iteratorOf(db, { snapshot }).all();
      },
    ];
    const failures: string[] = [];
    const endWrites = write(cluster);
    const endScans = cluster.repeat(scans.length, async (loop) => {
      await must(scans[loop], 'a scan')().catch((error) => failures.push(`${loop}: ${error}`));
      await pause(timers, 30);
    });
    restartAll(cluster);
    endWrites();
    endScans();
    assert.deepEqual(failures, []);
  }));

test('a moved snapshot keeps TTLs, large values, and its start for a watch', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db } = cluster;
    const large = 'l'.repeat(limits.clusterInlineBytesMax + 1);
    const [ttlMs, beganMs] = [40_000, cluster.nowMs];
    cluster.wait(Promise.all([db.put('brief', 'old', { ttlMs }), db.put('large', large)]));
    const snapshot = db.snapshot();
    // It has the reference to the large value before it moves, and reads the bytes afterwards.
    const store = must(cluster.client.store, 'it is connected');
    const cursor = store.iterate({ gte: Buffer.from('large'), lt: Buffer.from('m') });
    const [, reference] = must(cluster.wait(cursor.nextv(1))[0], 'an entry');
    cluster.wait(db.put('brief', 'new').then(() => db.del('large')));
    restartAll(cluster);
    assert.ok(!(reference instanceof Uint8Array));
    // No node holds the value any more, so their upkeep may delete it at any time.
    const { open } = ClusterValues.prototype;
    ClusterValues.prototype.open = () => {
      throw new ThemisError('THEMIS_BLOB_LOST', 'It was deleted.');
    };
    try {
      assert.ok(`${cluster.wait(store.whole(reference))}` === large);
      const [brief, whole] = cluster.wait(db.getMany(['brief', 'large'], { snapshot }));
      assert.deepEqual([brief, whole === large], ['old', true]);
    } finally {
      ClusterValues.prototype.open = open;
    }
    const watch = db.watch({ since: snapshot, lt: 'c' })[Symbol.asyncIterator]();
    const [change] = cluster.wait(watch.next()).value?.changes ?? [];
    assert.equal(change?.type === 'put' && change.value, 'new');
    cluster.pass(beganMs + ttlMs + 1_000 - cluster.nowMs);
    assert.equal(cluster.wait(db.get('brief', { snapshot })), undefined);
    assert.deepEqual(cluster.wait(db.keys({ snapshot }).all()), ['large']);
  }));

test('a snapshot keeps large values that are deleted while its node stands still', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db } = cluster;
    const stallMs = 8_000;
    // Several values, so that some have no fragment on the stalled node.
    const entries = keys
      .slice(0, 8)
      .map((key): Entries[0] => [key, key.padEnd(limits.clusterInlineBytesMax + 1)]);
    for (const [key, value] of entries) cluster.wait(db.put(key, value));
    const snapshot = db.snapshot();
    cluster.wait(db.keys({ snapshot }).all());
    cluster.pause(cluster.leaderOf(1), stallMs);
    cluster.pass(stallMs / 2);
    cluster.wait(Promise.all(entries.map(([key]) => db.del(key))));
    cluster.pass(stallMs);
    assert.ok(`${cluster.wait(db.iterator({ snapshot }).all())}` === `${within(entries, {})}`);
  }));

test('a snapshot that begins during a drain does not depend on that node', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db } = cluster;
    const model = fill(cluster);
    const node = must(cluster.leaderOf(1).node, 'it runs');
    cluster.wait(node.drain({ readersMs: drainMs }));
    const snapshot = db.snapshot();
    cluster.wait(db.get('key', { snapshot }));
    cluster.wait(node.stop());
    assert.deepEqual(cluster.wait(db.iterator({ snapshot }).all()), within(model, {}));
  }));

test('readers move side by side, so that slow moves fit one drain', () =>
  DirectedCluster.with(1, (cluster) => {
    const model = fill(cluster);
    const iterators = Array.from({ length: 10 }, () => iteratorOf(cluster.db, {}));
    cluster.wait(cluster.db.put('key 101', 'new'));
    const { timers } = lifeOf(cluster, 'slow host');
    const { readEach } = MovableCut.prototype;
    MovableCut.prototype.readEach = async function (names, save) {
      await pause(timers, drainMs / 4);
      return readEach.call(this, names, save);
    };
    try {
      stop(cluster, cluster.leaderOf(1));
    } finally {
      MovableCut.prototype.readEach = readEach;
    }
    for (const one of iterators) assert.deepEqual(cluster.wait(rest(one)), within(model, {}));
  }));

/** Writes `batchKeys` keys that the model lacks. */
function deleteOthers(cluster: DirectedCluster): void {
  const others = Array.from({ length: batchKeys }, (_, at) => `{a}z${at}`);
  cluster.wait(cluster.db.batch(others.map((key) => ({ type: 'del', key }))));
}

test('the readers of a client share the memory for old entries, and the last one stays', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db } = cluster;
    const length = limits.savedBytesMax / limits.savedKeyBytes / batchKeys;
    const snapshots = Array.from({ length }, () => db.snapshot());
    const readAll = () => snapshots.map((snapshot) => db.has('key', { snapshot }).catch(codeOf));
    cluster.wait(Promise.all(readAll()));
    cluster.wait(db.put('key', 'new'));
    deleteOthers(cluster);
    stop(cluster, cluster.leaderOf(1), 8_000);
    const others = cluster.wait(Promise.all(readAll())).filter((found) => found !== false);
    assert.deepEqual(others, [unavailable.code]);
  }));

function split(cluster: DirectedCluster): void {
  const life = lifeOf(cluster, 'operator');
  const dial = cluster.land.dialOf(life);
  const rpc = new RpcClient({ certificates: null, timers: life.timers, dial });
  const { address } = cluster.leaderOf(0);
  cluster.wait(new MetadataClient(rpc.channel(address)).change({ kind: 'split', shard: 1 }));
  const store = must(cluster.client.store, 'it is connected');
  while (store.leaders.length === 4) {
    cluster.pass(200);
    // Reads the newest slot map.
    cluster.wait(store.space.totals());
  }
  cluster.wait(Promise.all(keys.map((key) => cluster.db.put(key, 'new'))));
}

test('a snapshot holds the large values of a shard that a split has added', () =>
  DirectedCluster.with(1, (cluster) => {
    split(cluster);
    const isHeld = () => {
      const { engine } = cluster.leaderOf(5).node as NodeProcess;
      return cluster.wait(must(engine, 'it runs').largeValues.fragments.hasSnapshot(5));
    };
    assert.equal(isHeld(), false);
    cluster.wait(cluster.db.getMany(keys, { snapshot: cluster.db.snapshot() }));
    assert.equal(isHeld(), true);
  }));

const obstacles: Record<string, (cluster: DirectedCluster) => void> = {
  'the logs no longer reach back to them': (cluster) => {
    for (let batch = 0; batch < 32; batch++) deleteOthers(cluster);
  },
  'a shard was split': split,
};

for (const [name, obstacle] of Object.entries(obstacles)) {
  test(`readers stay at a draining node, and end with it, if ${name}`, () =>
    DirectedCluster.with(1, (cluster) => {
      const { db } = cluster;
      const model = fill(cluster);
      const [snapshot, iterator] = [db.snapshot(), iteratorOf(db, {})];
      cluster.wait(db.get('key', { snapshot }));
      const leader = cluster.leaderOf(1);
      obstacle(cluster);
      const [node, beganMs] = [must(leader.node, 'it runs'), cluster.nowMs];
      cluster.wait(node.drain({ readersMs: 4_000 }));
      assert.ok(cluster.nowMs - beganMs >= 4_000, 'the node waits for them');
      assert.deepEqual(cluster.wait(db.iterator({ snapshot }).all()), within(model, {}));
      cluster.wait(node.stop());
      cluster.wait(assert.rejects(db.getMany(keys, { snapshot }), unavailable));
      cluster.wait(assert.rejects(rest(iterator), unavailable));
    }));
}

test('readers end with a node that is killed while they move', () =>
  DirectedCluster.with(1, (cluster) => {
    const { db } = cluster;
    fill(cluster);
    const [snapshot, iterator] = [db.snapshot(), iteratorOf(db, {})];
    cluster.wait(Promise.all(keys.map((key) => db.put(key, 'new'))));
    const leader = cluster.leaderOf(1);
    const { readEach } = MovableCut.prototype;
    MovableCut.prototype.readEach = function (names, save) {
      return readEach.call(this, names, (...saved) => {
        leader.end('killed');
        return save(...saved);
      });
    };
    try {
      void leader.node?.drain({ readersMs: drainMs });
      cluster.run.until(drainMs, 'a move', () => (leader.isRunning ? 'none' : null));
      cluster.pass(3_000);
    } finally {
      MovableCut.prototype.readEach = readEach;
    }
    cluster.wait(assert.rejects(rest(iterator), unavailable));
    // All its old entries may have been on their way.
    const read = db.get('key 101', { snapshot }).catch(codeOf);
    assert.ok(['old key 101', unavailable.code].includes(`${cluster.wait(read)}`));
  }));

testProbes(test, import.meta.url);
test.run();
