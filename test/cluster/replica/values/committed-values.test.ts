/** Large values in commits over several shards: they are staged, and deleted only without a name. */
// virtual-time: whole clusters in memory

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { RoutedStore } from '../../../../src/cluster/router/index.ts';
import { type Attempt, defaultBudget } from '../../../../src/protocols/transaction/index.ts';
import {
  type Breakpoint,
  type BreakpointHit,
  harmless,
  KiB,
  MiB,
  must,
  reachedBreakpoints,
} from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { pass } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk } from '../../../worlds/embedded.ts';
import { serveCluster } from '../../../worlds/served-cluster.ts';
import { transferLeader } from '../../member/embedded/transfer-leader.ts';
import { counts, fragmentsOf, upkeepOf } from './fragments.ts';

const release = keepProcessAlive();
test.after(release);

const value = Buffer.alloc(MiB + KiB, 'frames');
const forms = ['replicas', 'connect'] as const;
const protocols = ['two-phase', 'percolator', 'three-phase'] as const;

async function start(form: (typeof forms)[number]) {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 3 }));
  const db: RoutedStore = form === 'connect' ? await connect() : store;
  const all = Array.from({ length: 64 }, (_, at) => bytes(`key-${at}`));
  const byShard = Map.groupBy(all, (key) => store.shardOf(key));
  const keys = [1, 2, 3].map((shard) => must(byShard.get(shard)?.[0], 'each shard has a key'));
  const puts = keys.map((key) => ({ type: 'put', key, value }) as const);
  const nodes = store.cluster.nodes.map((node) => must(node, 'it runs').largeValues);
  return {
    store,
    db,
    keys,
    puts,
    /** Runs the upkeep of all nodes as after `unnamedValueMs`, without a budget for watches. */
    async collect(): Promise<void> {
      for (const { values, fragments } of nodes) {
        values.replaced.clear();
        for (const kept of values.busy.used) values.release(kept);
        fragments.recent.clear();
      }
      await pass(10);
      for (const fragments of fragmentsOf(store)) await upkeepOf(store, fragments).collect();
    },
    async close(): Promise<void> {
      if (db !== store) await db.close();
      await store.close();
    },
  };
}

/** Runs `work` while the first commit that reaches the point waits there. */
async function during(point: Breakpoint, commit: () => Promise<unknown>, work: () => unknown) {
  let done: Promise<void> | undefined;
  const pause = (message: unknown): void => {
    const hit = message as BreakpointHit;
    if (hit.point !== point || done !== undefined) return;
    done = Promise.resolve().then(async () => void (await work()));
    hit.released = done.catch(harmless('it is awaited below'));
  };
  reachedBreakpoints.subscribe(pause);
  await commit().finally(() => reachedBreakpoints.unsubscribe(pause));
  await must(done, 'the commit has reached the point');
}

async function assertStored(db: RoutedStore, keys: readonly Uint8Array[]): Promise<void> {
  for (const key of keys) {
    assert.ok(value.equals(must(await db.get(key), 'the key has its value')));
    assert.is((await db.stat(key))?.large?.present, 3);
  }
}

for (const form of forms) {
  for (const protocol of protocols) {
    test(`${form}, ${protocol}: a run that conflicts leaves no fragments`, async () => {
      const { store, db, keys, puts, close } = await start(form);
      const contended = must(keys[2], 'there are three');
      let runs = 0;
      const run = async (attempt: Attempt): Promise<void> => {
        await attempt.getMany([contended]);
        attempt.write(puts);
      };
      const commit = async (attempt: Attempt): Promise<void> => {
        if (++runs === 1) await store.put(contended, bytes('other'));
        await attempt.commit(attempt.operations);
      };
      await db.transactions.run({ run, commit, protocol }, defaultBudget);
      await assertStored(db, keys);
      await pass(10);
      assert.equal([runs, counts(store)], [2, [3, 3, 3]]);
      await close();
    });
  }

  test(`${form}: upkeep spares the values of a prepared part at each leader`, async () => {
    const { store, db, keys, puts, collect, close } = await start(form);
    await during(
      'commit: decided',
      () => db.write(puts),
      async () => {
        await collect();
        const leader = must(store.cluster.leaderOf(3), 'it leads').driver.self.node;
        await transferLeader(store.cluster, 3, (leader % 3) + 1);
        await collect();
      },
    );
    await assertStored(db, keys);
    await close();
  });
}

test('upkeep deletes the values of a commit whose coordinator was lost', async () => {
  const { store, db, keys, puts, collect, close } = await start('connect');
  const [home, other] = [1, 2].map((shard) => db.routeTo(shard).calls);
  const part = (at: number) => {
    return { reads: { tracked: null }, operations: puts.slice(at, at + 1), ticket: null };
  };
  await home?.prepare('lost', { home: null, ...part(0) });
  await other?.prepare('lost', { home: 1, ...part(1) });
  assert.equal(counts(store), [2, 2, 2]);
  const leader = must(store.cluster.leaderOf(1), 'it leads').driver.self.node;
  await transferLeader(store.cluster, 1, (leader % 3) + 1);
  await pass(limits.leaderWaitMs);
  assert.equal(await db.getMany(keys), [undefined, undefined, undefined]);
  await collect();
  assert.equal(counts(store), [0, 0, 0]);
  await close();
});

test('a snapshot that is taken during a commit keeps its large values', async () => {
  const { store, db, keys, puts, collect, close } = await start('connect');
  let snapshot = 0;
  const read = async (): Promise<void> => {
    const values = await db.getMany(keys, snapshot);
    assert.ok(values.every((one) => one?.equals(value)));
  };
  const take = (): Promise<void> => {
    snapshot = db.acquireSnapshot();
    return read();
  };
  await during('commit: decided', () => db.write(puts), take);
  for (const key of keys) await db.delete(key);
  await pass(100);
  await collect();
  await read();
  db.releaseSnapshot(snapshot);
  await pass(2_000);
  await collect();
  assert.equal(counts(store), [0, 0, 0]);
  await close();
});

test.run();
