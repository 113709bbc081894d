/** Transactions, watches, expiry and backups go on while the leader of their shard changes. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, Themis } from '../../../../src/api/database/index.ts';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { pass, virtualClock } from '../../../fixtures/virtual-runtime.ts';
import { clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

/** A database whose leader can be made to fail. */
async function openCluster() {
  const disk = newDisk();
  const opened: ClusterStore[] = [];
  const db = new Themis(
    '/cluster',
    { replicas: 3 },
    async () => {
      const store = await openOnDisk(disk, clusterOptions(), disk.fileSystem, true);
      opened.push(store);
      return store;
    },
    virtualClock,
  );
  await db.open();
  const { cluster } = must(opened[0], 'the store is open');
  const leader = async () => (await cluster.whenServed(1)).driver;
  return {
    db,
    stopLeader: async () => cluster.stopNode((await leader()).self.node),
    failState: async () => {
      const path = `/cluster/node-${(await leader()).self.node}/shards/group-1/state`;
      disk.stores.failWrites(path, new ThemisError('THEMIS_IO', 'LevelDB cannot write.'));
    },
  };
}

test('no increment is lost or refused, and a watch has each once, in order', async () => {
  const { db, stopLeader, failState } = await openCluster();
  const watch = db.watch();
  const first = watch.next();
  const increments = async (count: number): Promise<void> => {
    for (let i = 0; i < count; i++) {
      await db.transaction(async (tx) => {
        const value = Number((await tx.get('n')) ?? 0) + 1;
        await pass(1);
        await tx.put('n', `${value}`);
      });
    }
  };
  for (const disturb of [failState, stopLeader]) {
    const running = Promise.all(Array.from({ length: 5 }, () => increments(20)));
    await pass(20);
    await disturb();
    await running;
  }
  assert.is(await db.get('n'), '200');
  const seen = [await first];
  while (seen.length < 200) seen.push(await watch.next());
  const values = seen.map(({ value }) => value?.changes[0]?.value);
  assert.equal(
    values,
    Array.from({ length: 200 }, (_, i) => `${i + 1}`),
  );
  await db.close();
});

test('a watch that waits, and a value that expires, pass to the next leader', async () => {
  const { db, stopLeader } = await openCluster();
  const watch = db.watch();
  await db.put('short', 'v', { ttlMs: 300 });
  assert.is((await watch.next()).value?.changes[0]?.key, 'short');
  const next = watch.next();
  await stopLeader();
  assert.equal((await next).value?.changes, [{ type: 'del', key: 'short' }]);
  await db.close();
});

test('a backup goes on at the next leader', async () => {
  const { db, stopLeader } = await openCluster();
  const value = 'v'.repeat(1000);
  const puts = Array.from(
    { length: 2_000 },
    (_, i) => ({ type: 'put', key: `k${i}`, value }) as const,
  );
  await db.batch(puts);
  const folder = temporaryFolder();
  let isStopped = false;
  const { entries } = await db.backup(folder, {
    bytesPerSecond: 4_000_000,
    onProgress: () => {
      if (!isStopped) void stopLeader();
      isStopped = true;
    },
  });
  assert.is(entries, 2_000);
  await db.close();
  const copy = await open(folder);
  assert.is((await copy.keys().all()).length, 2_000);
  await copy.close();
});

test.run();
