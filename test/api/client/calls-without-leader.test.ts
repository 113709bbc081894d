/** Calls of a client whose leader is lost keep their order, and `close` and signals still work. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { opened, RemoteThemis } from '../../../src/api/database/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { virtualClock } from '../../fixtures/virtual-runtime.ts';
import { spreadKeys } from '../../promises/keys.ts';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

test.after(keepProcessAlive());

async function start() {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 2 }));
  const db = await opened(new RemoteThemis('client', {}, () => connect(), virtualClock));
  return { store, db };
}

test('writes and a clear keep their order over an election, and close waits for them', async () => {
  const { store, db } = await start();
  const named = (prefix: string) => [...spreadKeys(prefix)];
  const put = (key: string) => ({ type: 'put', key, value: 'v' }) as const;
  const [early, late, batched, claimed] = [named('a1'), named('a2'), named('a3'), named('a4')];
  // Opens the sessions.
  await Promise.all(claimed.map((key) => db.put(key, 'old')));
  const stopped = store.cluster.stopNode((await store.cluster.whenServed(1)).driver.self.node);
  const stop = new AbortController();
  const reads = [db.get('a', { signal: stop.signal }), db.keys({ signal: stop.signal }).all()];
  stop.abort();
  const writes = [
    ...early.map((key) => db.put(key, 'v')),
    db.clear(),
    ...late.map((key) => db.put(key, 'v')),
    db.batch(batched.map(put)),
    ...claimed.map((key) => db.put(key, 'v', { ifAbsent: true })),
  ];
  const codes = Promise.all(reads.map((read) => read.catch(codeOf)));
  await Promise.all([...writes, db.close(), stopped]);
  assert.equal(await codes, ['THEMIS_ABORTED', 'LEVEL_ABORTED']);
  const keys = [...early, ...late, ...batched, ...claimed];
  const values = await store.getMany(keys.map(bytes));
  assert.equal(
    values.map((value) => value?.toString()),
    keys.map((key) => (early.includes(key) ? undefined : 'v')),
  );
  await store.close();
});

test('a stored expiry that no message can carry is read as the last date', async () => {
  const { store, db } = await start();
  // As a gRPC put with the longest ttl_ms stored it.
  const expiresMs = virtualClock.wallMs() + Number.MAX_SAFE_INTEGER;
  await store.write([{ type: 'put', key: bytes('a'), value: bytes('1'), expiresMs }]);
  assert.equal(await db.iterator().all(), [['a', '1']]);
  await db.update('a', (value) => `${value}2`);
  const entry = await db.getEntry('a');
  assert.equal([entry?.value, entry?.expiresMs], ['12', 8.64e15]);
  await db.close();
  await store.close();
});

test.run();
