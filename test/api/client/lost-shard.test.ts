/** A shard that does not answer a read holds up no write of the client to the other shards. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { opened, RemoteThemis } from '../../../src/api/database/index.ts';
import type { Themis } from '../../../src/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { virtualClock } from '../../fixtures/virtual-runtime.ts';
import { spreadKeys } from '../../promises/keys.ts';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

test.after(keepProcessAlive());

type Read = (db: Themis, healthy: string, lost: string) => Promise<unknown>;

const reads: Record<string, [Read, outcome: string]> = {
  scan: [(db) => db.keys().all(), 'THEMIS_UNAVAILABLE'],
  getMany: [(db, healthy, lost) => db.getMany([healthy, lost]), 'THEMIS_UNAVAILABLE'],
  'scan of the lost shard': [(db, _, lost) => db.keys({ gte: lost, lte: lost }).all(), 'read'],
};

test('writes do not wait out the first read of a client that needs a lost shard', async () => {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 2 }));
  const clients = Object.entries(reads).map(async ([name, [read, expected]]) => {
    const client = await connect();
    const db = await opened(new RemoteThemis('client', {}, async () => client, virtualClock));
    const [healthy, lost] = [1, 2].map((shard) => {
      const key = [...spreadKeys(name)].find((one) => client.shardOf(bytes(one)) === shard);
      return must(key, 'each shard has a key');
    }) as [string, string];
    await Promise.all([healthy, lost].map((key) => db.put(key, 'old')));
    return { name, expected, db, healthy, read: () => read(db, healthy, lost) };
  });
  const ready = await Promise.all(clients);
  let answer = (): void => undefined;
  const answered = new Promise<void>((resolve) => {
    answer = resolve;
  });
  for (const service of store.cluster.servicesOf(2)) {
    for (const [calls, name] of [
      [service, 'getMany'],
      [service, 'openRange'],
      [service.commits, 'track'],
    ] as const) {
      const call = Reflect.get(calls, name).bind(calls);
      Reflect.set(calls, name, (...all: unknown[]) => answered.then(() => call(...all)));
    }
  }
  try {
    const written = ready.map(async ({ name, expected, db, healthy, read }) => {
      const startMs = virtualClock.monotonicMs();
      const outcome = read().then(() => 'read', codeOf);
      await Promise.all([
        db.put(healthy, 'put'),
        db.transaction((tx) => tx.put(healthy, 'transaction')),
      ]);
      const isHeld = virtualClock.monotonicMs() - startMs > limits.readOrderMs * 0.9;
      return { name, expected, outcome, isHeld };
    });
    const ends = await Promise.all(written);
    answer();
    assert.equal(
      ends.filter(({ isHeld }) => isHeld).map(({ name }) => name),
      [],
    );
    for (const { name, expected, outcome } of ends) assert.is(await outcome, expected, name);
  } finally {
    answer();
    await Promise.all(ready.map(({ db }) => db.close()));
    await store.close();
  }
});

test.run();
