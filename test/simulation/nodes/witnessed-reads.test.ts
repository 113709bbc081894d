/** Reads that followers witness, at leaders that are cut off or deposed. */
import assert from 'node:assert/strict';
import { test } from 'uvu';
import { ShardTerritory } from '../../../src/cluster/replica/shard/shard-territory.ts';
import { typed } from '../../../src/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { testProbes } from '../probe-table.ts';
import { DirectedCluster } from './directed-cluster.ts';
import { publicStoreOf } from './isolation-user.ts';
import { SimClientProcess } from './sim-client-process.ts';
import type { SimMachine } from './sim-machine.ts';

const { kernel } = loadKernel();
const withShards = (shards: number, script: (cluster: DirectedCluster) => void) => {
  const layout = { shards, areBusy: false };
  return DirectedCluster.with(1, script, {}, { layout, hasLoopReader: true });
};
const withOneShard = (script: (cluster: DirectedCluster) => void) => withShards(1, script);

/** Repeats a read until the client has witnesses. */
function chooseWitnesses(cluster: DirectedCluster, read: () => Promise<unknown>): void {
  // The followers win each race, and are never late.
  cluster.land.delay(cluster.leaderOf(1).address, cluster.client.name, 5);
  for (let reads = 0; reads < 20; reads++) cluster.wait(read());
}

/** Cuts the leader off from its followers. */
function isolateLeader(cluster: DirectedCluster): SimMachine {
  const leader = cluster.leaderOf(1);
  for (const { address } of cluster.machines.filter((one) => one !== leader)) {
    cluster.land.cut(leader.address, address);
    cluster.land.cut(address, leader.address);
  }
  return leader;
}

/** Whether the call ends before the isolated leader could have a successor. */
function endsSoon(cluster: DirectedCluster, call: Promise<unknown>): boolean {
  let hasEnded = false;
  call.then(() => (hasEnded = true), cluster.run.fail);
  cluster.pass(50);
  return hasEnded;
}

function secondClient(cluster: DirectedCluster) {
  const { land, machines, run } = cluster;
  const { scheduler, note, fail } = run;
  const places = machines.map(({ address }) => address);
  const own = { name: 'writer', places, kernel, random: run.random.stream('writer') };
  const client = new SimClientProcess({ ...own, scheduler, land, note, fail, lost: () => null });
  run.until(10_000, 'it connects', () => (client.store === null ? 'it does not' : null));
  return must(client.store, 'it is connected');
}

/** Runs `read` at a leader that has missed the election of its successor, and `write`. */
function readAtDeposed<T>(
  cluster: DirectedCluster,
  write: () => Promise<unknown>,
  read: () => Promise<T>,
): T {
  chooseWitnesses(cluster, read);
  // The pause hides the election from the leader. The calls keep the connections open.
  const deposed = isolateLeader(cluster);
  cluster.pause(deposed, 1_500);
  // A scan would wait for a write that the deposed leader has proposed, and never be stale.
  cluster.land.cut('writer', deposed.address);
  const resumesMs = cluster.nowMs + 1_500;
  const { services } = must(cluster.client.store?.leaders[0], 'there is a shard');
  const written = write();
  while (cluster.nowMs < resumesMs - 100) {
    for (const service of services) service.witness?.([]).catch(cluster.run.fail);
    cluster.pass(100);
  }
  cluster.wait(written);
  cluster.pass(Math.max(0, resumesMs - cluster.nowMs - 10));
  return cluster.wait(read());
}

type Read = (cluster: DirectedCluster, key: string) => Promise<boolean>;

/** Each resolves with whether the key has a value. */
const keyReads: Record<string, Read> = {
  get: async ({ db }, key) => (await db.get(key)) !== undefined,
  getEntry: async ({ db }, key) => (await db.getEntry(key)) !== undefined,
  has: ({ db }, key) => db.has(key),
  getMany: async ({ db }, key) => (await db.getMany(['other', key]))[1] !== undefined,
};
const scan: Read = async ({ db }, key) => {
  return (await db.keys({ gte: key, lt: `${key}~` }).all()).length > 0;
};

for (const [name, read] of Object.entries({ ...keyReads, 'a scan': scan })) {
  test(`${name} does not return the value of a deposed leader`, () =>
    withOneShard((cluster) => {
      const writer = secondClient(cluster);
      cluster.wait(writer.put(Buffer.from('key'), Buffer.from('old')));
      const write = () => writer.delete(Buffer.from('key'));
      assert.equal(
        readAtDeposed(cluster, write, () => read(cluster, 'key')),
        false,
      );
    }));
}

for (const [name, read] of Object.entries(keyReads)) {
  test(`${name} needs no round of the leader, except for a value that has expired`, () =>
    withOneShard((cluster) => {
      cluster.wait(cluster.db.put('key', 'value'));
      chooseWitnesses(cluster, () => read(cluster, 'key'));
      cluster.wait(cluster.db.put('brief', '1', { ttlMs: 50 }));
      isolateLeader(cluster);
      cluster.pass(60);
      const [live, expired] = [read(cluster, 'key'), read(cluster, 'brief')];
      assert.deepEqual([endsSoon(cluster, live), endsSoon(cluster, expired)], [true, false]);
      assert.deepEqual(cluster.wait(Promise.all([live, expired])), [true, false]);
    }));
}

const overShards = Array.from({ length: 12 }, (_, at) => `spread${at}`);

test('getMany over shards does not return the values of a deposed leader', () =>
  withShards(4, (cluster) => {
    const writer = secondClient(cluster);
    const write = () => writer.put(Buffer.from('spread0'), Buffer.from('new'));
    const read = () => cluster.db.getMany(overShards);
    assert.equal(readAtDeposed(cluster, write, read)[0], 'new');
  }));

test('getMany over shards needs a round only for a key that was written or has expired', () =>
  withShards(4, (cluster) => {
    const { db } = cluster;
    const read = (key: string) => db.getMany([key, ...overShards]).then(([value]) => value);
    cluster.wait(db.put('quiet', '1'));
    chooseWitnesses(cluster, () => read('quiet'));
    // The TTL is short, so that the last read precedes the deletion, which is a write.
    cluster.wait(db.put('brief', '1', { ttlMs: 80 }));
    cluster.wait(read('brief'));
    cluster.wait(db.put('written', '1'));
    isolateLeader(cluster);
    cluster.pass(60);
    const calls = ['quiet', 'written', 'brief'].map(read);
    assert.deepEqual(
      calls.map((call) => endsSoon(cluster, call)),
      [true, false, false],
    );
    assert.deepEqual(cluster.wait(Promise.all(calls)), ['1', '1', undefined]);
  }));

test('a scan in a transaction shows no write that its earlier read of the shard has missed', () =>
  withOneShard((cluster) => {
    const writer = cluster.wait(publicStoreOf(secondClient(cluster), cluster.run.scheduler));
    const both = ['a', 'b'].map((key) => ({ type: 'put', key, value: '1' }) as const);
    let runs = 0;
    const seen = cluster.db.transaction(async (tx) => {
      const first = await tx.get('a');
      if (runs++ === 0) await writer.batch(both);
      return [first, ...(await tx.values({ gte: 'b', lt: 'c' }).all())];
    });
    assert.deepEqual(cluster.wait(seen), ['1', '1']);
  }));

function booksOf(db: DirectedCluster['db']) {
  const schema = typed<{ id: number; shelf: string }>();
  return db.collection('books', { schema, key: ['id'], indexes: { byShelf: ['shelf'] } });
}

test('a page does not return the entries of a deposed leader', () =>
  withOneShard((cluster) => {
    const writer = cluster.wait(publicStoreOf(secondClient(cluster), cluster.run.scheduler));
    const [theirs, books] = cluster.wait(Promise.all([booksOf(writer), booksOf(cluster.db)]));
    const write = () => theirs.put({ id: 1, shelf: 'a' });
    const page = readAtDeposed(cluster, write, () => books.by('byShelf').page());
    assert.deepEqual(page.records, [{ id: 1, shelf: 'a' }]);
  }));

test('a scan and a page of four shards need a round only after a write in their range', () =>
  withShards(4, (cluster) => {
    const { db } = cluster;
    assert.equal(new Set([1, 2, 3, 4].map((shard) => cluster.leaderOf(shard))).size, 1);
    const books = cluster.wait(booksOf(db));
    const all = Array.from({ length: 12 }, (_, id) => ({ id, shelf: 'a' }));
    cluster.wait(Promise.all([books.putMany(all), db.put('quiet', '1')]));
    const page = () => books.by('byShelf').page({ limit: 5, reverse: true });
    chooseWitnesses(cluster, () => Promise.all([scan(cluster, 'quiet'), page()]));
    cluster.wait(db.put('written', '1'));
    isolateLeader(cluster);
    const calls = [scan(cluster, 'written'), scan(cluster, 'quiet'), page()] as const;
    assert.deepEqual(
      calls.map((call) => endsSoon(cluster, call)),
      [false, true, true],
    );
    const [written, quiet, { records }] = cluster.wait(Promise.all(calls));
    assert.deepEqual([written, quiet, records], [true, true, all.toReversed().slice(0, 5)]);
  }));

test('a page of an index that another handle has dropped fails', () =>
  withOneShard((cluster) => {
    const books = cluster.wait(booksOf(cluster.db));
    cluster.wait(books.by('byShelf').page());
    cluster.wait(cluster.wait(booksOf(cluster.db)).dropIndex('byShelf'));
    const page = () => cluster.wait(books.by('byShelf').page());
    assert.throws(page, { code: 'THEMIS_COLLECTION_CHANGED' });
  }));

test('short scans show each key once while a shard splits', () =>
  withOneShard((cluster) => {
    const keys = Array.from({ length: 20 }, (_, at) => `key${10 + at}`);
    cluster.wait(Promise.all(keys.map((key) => cluster.db.put(key, '1'))));
    const stop = cluster.repeat(2, async () => {
      assert.deepEqual(await cluster.db.keys({ gte: 'key', lt: 'kez' }).all(), keys);
    });
    cluster.wait(cluster.change({ kind: 'split', shard: 1 }));
    const isSplit = () => cluster.client.store?.leaders.length === 2;
    cluster.run.until(30_000, 'the shard splits', () => (isSplit() ? null : 'it has not'));
    cluster.pass(300);
    stop();
  }));

test('short scans skip the keys that a split has left in the old shard', () =>
  withOneShard((cluster) => {
    const { db } = cluster;
    const keys = Array.from({ length: 20 }, (_, at) => `key${10 + at}`);
    const putAll = (value: string) => Promise.all(keys.map((key) => db.put(key, value)));
    cluster.wait(putAll('old'));
    const { clear } = ShardTerritory.prototype;
    let isClearing = false;
    ShardTerritory.prototype.clear = () => {
      isClearing = true;
      return new Promise(() => undefined);
    };
    try {
      cluster.wait(cluster.change({ kind: 'split', shard: 1 }));
      cluster.run.until(30_000, 'the slots move', () => (isClearing ? null : 'they have not'));
    } finally {
      ShardTerritory.prototype.clear = clear;
    }
    cluster.wait(putAll('new'));
    for (let scans = 0; scans < 5; scans++) {
      assert.deepEqual(
        cluster.wait(db.iterator({ gte: 'key', lt: 'kez' }).all()),
        keys.map((key) => [key, 'new']),
      );
    }
  }));

testProbes(test, import.meta.url);
test.run();
