/**
 * What is open for longer than the limit ends: every read path gets THEMIS_SNAPSHOT_EXPIRED, in the
 * process that has the store, over shards, and through connections.
 */
// virtual-time: whole clusters in memory
import { once } from 'node:events';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RemoteThemis } from '../../../src/api/database/index.ts';
import { Themis } from '../../../src/api/database/themis.ts';
import { Caller } from '../../../src/network/frames/index.ts';
import { RemoteStore } from '../../../src/network/session/store-client/remote-store.ts';
import { DirectLink } from '../../../src/network/session/store-client/store-link.ts';
import { serveStore } from '../../../src/network/session/store-server/serve-store.ts';
import { codeOf, MiB, must } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive, memoryFramePorts } from '../../../src/runtime/io/index.ts';
import { SnapshotPins } from '../../../src/store/scans/snapshot-pins.ts';
import { newMachine, onDevices, openOn } from '../../crash/memory-machine.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { virtualClock, virtualTimers } from '../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';
import { remoteDatabase } from './remote/remote-database.ts';

const snapshotSecondsMax = 60;
const expired = 'THEMIS_SNAPSHOT_EXPIRED';
/** Several chunks. */
const largeBytes = 6 * MiB;

interface Place {
  readonly db: Themis;
  readonly pass: (seconds: number) => void;
}

function oneStore() {
  const clock = new ManualClock();
  const options = { ...onDevices, snapshotSecondsMax };
  const open = async () => {
    const { store } = await openOn(newMachine(), options, undefined, 8 * MiB, clock);
    return store;
  };
  return { open, pass: (seconds: number) => clock.advance(seconds * 1_000) };
}

const places: Readonly<Record<string, () => Promise<Place>>> = {
  embedded: async () => {
    const { open, pass } = oneStore();
    return { db: new Themis('/data', {}, open), pass };
  },
  'another process': async () => {
    const { open, pass } = oneStore();
    const connect = async () => memoryFramePorts({ defer: setImmediate });
    return { db: remoteDatabase('/data', {}, open, connect), pass };
  },
  'shards in this process': async () => {
    const real = virtualClock;
    let passedMs = 0;
    const clock = { ...real, monotonicMs: () => real.monotonicMs() + passedMs };
    // The first one is that of the cluster: for its nodes no time passes.
    const clocks = [clock];
    const options = clusterOptions({ shards: 2, snapshotSecondsMax });
    const clockOf = () => clocks.pop() ?? real;
    const store = await openOnDisk(newDisk(), options, undefined, false, clockOf);
    const pass = (seconds: number): void => {
      passedMs += seconds * 1_000;
      store.pins.expireOld();
    };
    return { db: new Themis('/cluster', {}, async () => store), pass };
  },
  connect: async () => {
    const clock = new ManualClock();
    const timers = memoryTimers(clock);
    const leases = new SnapshotPins({ clock, timers, secondsMax: snapshotSecondsMax });
    const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 2 }), leases);
    const client = await connect();
    const close = client.close.bind(client);
    client.close = async () => {
      await close();
      await store.close();
    };
    const pass = (seconds: number) => clock.advance(seconds * 1_000);
    return { db: new RemoteThemis('cluster', {}, async () => client), pass };
  },
};

/** What is open before the limit has passed; the returned function reads it then. */
const paths: Readonly<Record<string, (db: Themis) => Promise<() => Promise<unknown>>>> = {
  get: async (db) => {
    const snapshot = db.snapshot();
    assert.is(await db.get('a', { snapshot }), '1');
    return () => db.get('a', { snapshot });
  },
  getMany: async (db) => {
    const snapshot = db.snapshot();
    return () => db.getMany(['a', 'b', 'c'], { snapshot });
  },
  has: async (db) => {
    const snapshot = db.snapshot();
    return () => db.has('a', { snapshot });
  },
  'clear at a snapshot': async (db) => {
    const snapshot = db.snapshot();
    return () => db.clear({ snapshot });
  },
  'iterator that begins late': async (db) => {
    const snapshot = db.snapshot();
    return async () => db.iterator({ snapshot }).all();
  },
  'iterator at a snapshot': async (db) => {
    const snapshot = db.snapshot();
    const iterator = db.iterator({ snapshot });
    assert.equal(await iterator.next(), ['a', '1']);
    return () => iterator.next();
  },
  iterator: async (db) => {
    const iterator = db.iterator();
    assert.equal(await iterator.next(), ['a', '1']);
    return () => iterator.next();
  },
  'iterator that nobody has read': async (db) => {
    const iterator = db.iterator();
    return () => iterator.nextv(10);
  },
  'iterator after a seek': async (db) => {
    const iterator = db.iterator();
    await iterator.next();
    return () => {
      iterator.seek('b');
      return iterator.next();
    };
  },
  'large value as a stream': async (db) => {
    const stream = db.getStream('large');
    await once(stream, 'readable');
    return async () => {
      let bytes = 0;
      for await (const chunk of stream) bytes += chunk.length;
      return bytes;
    };
  },
  'large value at a snapshot': async (db) => {
    const snapshot = db.snapshot();
    return () => db.getStream('large', { snapshot }).toArray();
  },
};

/** A client of a cluster reads fragments, which are there until some time after the deletion. */
const outlasting = { place: 'connect', path: 'large value as a stream' };

for (const [place, open] of Object.entries(places)) {
  test(`${place}: every read path ends with one code`, async () => {
    const { db, pass } = await open();
    await db.open();
    await db.batch([
      { type: 'put', key: 'a', value: '1' },
      { type: 'put', key: 'b', value: '2' },
      { type: 'put', key: 'c', value: '3' },
    ]);
    await db.put('large', 'x'.repeat(largeBytes));
    const opened: [string, () => Promise<unknown>][] = [];
    for (const [name, begin] of Object.entries(paths)) opened.push([name, await begin(db)]);
    await db.batch([{ type: 'put', key: 'a', value: 'new' }]);
    pass(30);
    const young = db.snapshot();
    assert.is(await db.get('a', { snapshot: young }), 'new');
    const { oldestSnapshot, liveSnapshots } = await db.info();
    assert.is(liveSnapshots > 0, place !== outlasting.place);
    assert.is(Math.floor((oldestSnapshot?.ageMs ?? 0) / 1_000), 30);
    await db.batch([{ type: 'put', key: 'a', value: 'newer' }]);
    pass(31);
    await db.del('large');
    for (const [name, read] of opened) {
      const isOutlasting = place === outlasting.place && name === outlasting.path;
      assert.is(await read().catch(codeOf), isOutlasting ? largeBytes : expired, name);
    }
    assert.is(await db.get('a', { snapshot: young }), 'new', 'a younger one goes on');
    assert.is(await db.get('a'), 'newer');
    await young.close();
    assert.equal(await db.keys().all(), ['a', 'b', 'c']);
    // Others learn a moment later of what a caller has closed.
    if (!(db instanceof RemoteThemis)) assert.is((await db.info()).oldestSnapshot, null);
    if (place === 'embedded') assert.is((await db.info()).liveSnapshots, 0, 'nothing is held');
    await db.close();
  });
}

for (const place of ['embedded', 'another process', 'shards in this process']) {
  test(`${place}: an iterator that a transaction left open is none behind its end`, async () => {
    const { db } = await must(places[place], 'a place')();
    // A range that fits its first page needs no open cursor.
    await db.batch(
      Array.from({ length: 500 }, (_, at) => ({ type: 'put', key: `${at}`, value: 'v' })),
    );
    await db.transaction(async (tx) => {
      assert.equal(await tx.iterator().next(), ['0', 'v']);
      assert.is((await db.info()).oldestSnapshot?.kind, 'transaction');
    });
    assert.is((await db.info()).oldestSnapshot, null);
    await db.close();
  });
}

test('entries that were read ahead end with their iterator', async () => {
  const { open, pass } = oneStore();
  const db = new Themis('/data', {}, open);
  await db.batch(['a', 'b', 'c'].map((key) => ({ type: 'put', key, value: key })));
  const keys = db.keys();
  assert.is(`${await keys.next()}${await keys.next()}`, 'ab');
  pass(61);
  for (const attempt of [1, 2]) {
    const failure = await keys.next().then(() => 'no error', codeOf);
    assert.is(failure, expired, `attempt ${attempt}`);
  }
  await db.close();
});

test('a transaction whose iterator has expired fails, and writes nothing', async () => {
  const { open, pass } = oneStore();
  const db = new Themis('/data', {}, open);
  await db.put('a', '1');
  const failure = await db
    .transaction(
      async (tx) => {
        const iterator = tx.iterator();
        await tx.put('b', '2');
        pass(61);
        await iterator.all();
      },
      { timeoutMs: 600_000 },
    )
    .then(() => 'no error', codeOf);
  assert.is(failure, expired);
  assert.is(await db.get('b'), undefined);
  await db.close();
});

test('a backup takes as long as it takes, also from another process', async () => {
  const { open, pass } = oneStore();
  const store = await open();
  await store.put(bytes('a'), bytes('1'));
  const [near, far] = memoryFramePorts({ defer: setImmediate });
  serveStore(store, far);
  const caller = new Caller(near, { timers: virtualTimers, keepAlive: keepProcessAlive });
  const remote = new RemoteStore(new DirectLink(caller));
  const snapshot = remote.acquireSnapshot();
  assert.is(await remote.get(bytes('b'), snapshot), undefined);
  await remote.put(bytes('b'), bytes('2'));
  const backup = remote.acquireSnapshot('backup');
  assert.is(String(await remote.get(bytes('a'), backup)), '1');
  const cursor = remote.iterate({}, backup);
  await remote.clear({}, Number.POSITIVE_INFINITY);
  pass(3_600);
  assert.is(await remote.get(bytes('a'), snapshot).catch(codeOf), expired);
  assert.is(String(await remote.get(bytes('a'), backup)), '1');
  assert.equal((await cursor.nextv(10)).map(String), ['a,1', 'b,2']);
  const oldest = { kind: 'backup', client: 'another process', ageMs: 3_600_000 };
  assert.equal(store.pins.oldest, oldest);
  await remote.close();
  await store.close();
});

test('the error and the status say what was open, and for how long', async () => {
  const { open, pass } = oneStore();
  const db = new Themis('/data', {}, open);
  await db.open();
  assert.is((await db.info()).oldestSnapshot, null);
  const iterator = db.iterator();
  pass(59);
  const snapshot = db.snapshot();
  assert.equal((await db.info()).oldestSnapshot, { kind: 'iterator', ageMs: 59_000 });
  assert.match(await db.metrics(), 'themis_oldest_snapshot_age_seconds{kind="iterator"} 59\n');
  pass(1);
  const { message } = await iterator.next().then(() => new Error('no error'), asError);
  assert.match(message, /^This iterator was open for 60 seconds, and snapshotSecondsMax is 60\./);
  assert.equal((await db.info()).oldestSnapshot, { kind: 'snapshot', ageMs: 1_000 });
  assert.match(await db.metrics(), 'code="THEMIS_SNAPSHOT_EXPIRED"} 1\n');
  await snapshot.close();
  await db.close();
});

function asError(error: unknown): Error {
  return error instanceof Error ? error : new Error('no error');
}

test.run();
