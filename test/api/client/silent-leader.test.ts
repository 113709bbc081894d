/** Each kind of call that may be repeated leaves a silent leader as soon as another node leads. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { opened, RemoteThemis } from '../../../src/api/database/index.ts';
import type { Themis } from '../../../src/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive, within } from '../../../src/runtime/io/index.ts';
import { transferLeader } from '../../cluster/member/embedded/transfer-leader.ts';
import { until, virtualClock, virtualTimers } from '../../fixtures/virtual-runtime.ts';
import { spreadKeys } from '../../promises/keys.ts';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

test.after(keepProcessAlive());

const keys = [...spreadKeys('k')].sort();
const values = keys.map(() => '1');
/** Well below the time after which a connection in memory is given up. */
const stuckMs = 15_000;

/** Prepares a client while the leader answers, and returns the call for the silence. */
type Kind = (db: Themis, name: string) => Promise<() => Promise<unknown>>;

const snapshot: Kind = async (db) => async () => {
  const taken = db.snapshot();
  assert.equal(await db.getMany(keys, { snapshot: taken }), values);
  await taken.close();
};

const kinds: Record<string, Kind> = {
  'first write': async (db, name) => () => {
    return Promise.all([...spreadKeys(name)].map((key) => db.put(key, '1')));
  },
  'conditional write': async (db, name) => () => {
    return Promise.all([...spreadKeys(name)].map((key) => db.put(key, '1', { ifAbsent: true })));
  },
  'first batch over shards': async (db, name) => () => {
    return db.batch([...spreadKeys(name)].map((key) => ({ type: 'put', key, value: '1' })));
  },
  getMany: async (db) => async () => assert.equal(await db.getMany(keys), values),
  scan: async (db) => async () => {
    assert.equal(await db.keys({ gte: keys[0], lte: keys.at(-1) }).all(), keys);
  },
  // Each client picks one of the leaders to take its snapshots.
  ...Object.fromEntries([1, 2, 3, 4].map((number) => [`snapshot ${number}`, snapshot])),
  transaction: async (db, name) => () => {
    return db.transaction(async (tx) => tx.put(name, `${await tx.getMany(keys)}`));
  },
  clear: async (db, name) => () => db.clear({ gte: name, lte: name }),
  leases: async (db, name) => () => {
    return Promise.all([...spreadKeys(name)].map(async (one) => (await db.lease(one)).release()));
  },
  'new watch': async (db) => async () => {
    const watch = db.watch({ gte: 'watched', lt: 'watchee' });
    await watch.started();
    await watch.close();
  },
  'open watch': async (db) => {
    const watch = db.watch({ gte: 'watched', lt: 'watchee' });
    await watch.started();
    const seen = new Set<string>();
    const all = (async () => {
      for await (const { changes } of watch) {
        for (const { key } of changes) seen.add(key);
        if (seen.size === 2 * keys.length) return;
      }
    })();
    for (const key of keys) await db.put(`watched before ${key}`, '1');
    await until('the watch follows', () => seen.size === keys.length);
    return () => all;
  },
};

test('calls of every kind go to the next leader while the last one is silent', async () => {
  const { store, connect, links } = await serveCluster(newDisk(), clusterOptions({ shards: 2 }));
  const { cluster } = store;
  const lead = (shard: number, node: number) => {
    return until('it leads', async () => {
      if ((await cluster.whenServed(shard)).driver.self.node === node) return true;
      await transferLeader(cluster, shard, node);
      return false;
    });
  };
  await Promise.all([lead(0, 3), lead(1, 1), lead(2, 2)]);
  for (const key of keys) await store.put(bytes(key), bytes('1'));
  let held: (() => void)[] | null = null;
  const toFirst = (task: () => void): void => {
    setImmediate(() => (held === null ? task() : held.push(task)));
  };
  links.set(1, toFirst);
  const clients: Themis[] = [];
  const calls = new Map<string, () => Promise<unknown>>();
  for (const [name, kind] of Object.entries(kinds)) {
    const open = () => connect((node) => (node === 1 ? toFirst : setImmediate));
    const db = await opened(new RemoteThemis('client', {}, open, virtualClock));
    clients.push(db);
    await (await snapshot(db, name))();
    calls.set(name, await kind(db, `${name} `));
  }
  held = [];
  const ended = Promise.all(
    Array.from(calls, ([name, call]) => call().then(() => calls.delete(name))),
  );
  try {
    await lead(1, 3);
    for (const key of keys) await store.put(bytes(`watched after ${key}`), bytes('1'));
    await within(virtualTimers, stuckMs, ended, () => []);
    assert.equal([...calls.keys()], []);
  } finally {
    const late = must(held, 'the node is silent');
    held = null;
    for (const task of late) task();
    await ended;
    await Promise.all(clients.map((db) => db.close()));
    await store.close();
  }
});

test.run();
