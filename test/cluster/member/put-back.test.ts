/** A cluster whose nodes' folders are all replaced by older copies. */
// long: it starts a cluster several times
// real-time: it copies the real folders of nodes, and versions follow the wall clock
import assert from 'node:assert/strict';
import { renameSync, rmSync } from 'node:fs';
import { test } from 'uvu';
import { RemoteThemis, storeOf, type Themis } from '../../../src/api/database/index.ts';
import { codeOf, must } from '../../../src/runtime/base/index.ts';
import { clientOf } from '../../api/server/client-of.ts';
import { withLostRuns } from '../../fixtures/lost-runs.ts';
import { NodeWorld } from '../../worlds/nodes.ts';

const nodes = [1, 2, 3];
const keys = Array.from({ length: 16 }, (_, at) => `key${at}`);

async function use<T>(world: NodeWorld, work: (db: Themis) => Promise<T>): Promise<T> {
  const db: Themis = new RemoteThemis('cluster', {}, () => clientOf(world));
  await db.open();
  return work(db).finally(() => db.close());
}

async function restartAll(world: NodeWorld, meanwhile?: (node: number) => void): Promise<void> {
  for (const node of nodes) await world.stop(node);
  for (const node of nodes) meanwhile?.(node);
  await world.startAll(nodes);
}

function versionsOf(db: Themis): Promise<number[]> {
  return Promise.all(keys.map(async (key) => must(await db.getEntry(key), key).version));
}

/** Writes every key, and checks the versions that a watch shows. */
async function writeAll(db: Themis, value: string) {
  const watch = db.watch({ prefix: 'key' });
  await watch.started();
  const lease = await db.lease('job');
  await lease.release();
  const versions = await Promise.all(keys.map((key) => db.putVersioned(key, value)));
  let position = '';
  for (const _ of keys) {
    const commit = must((await watch.next()).value, 'the watch goes on');
    assert.equal(commit.version, versions[keys.indexOf(must(commit.changes[0], 'a put').key)]);
    ({ position } = commit);
  }
  await watch.close();
  return { versions, position, token: lease.token };
}

async function firstValueSince(db: Themis, since: string) {
  const watch = db.watch({ prefix: 'key', since });
  const next = watch.next().finally(() => watch.close());
  return next.then(({ value }) => Reflect.get(value?.changes[0] ?? {}, 'value'), codeOf);
}

test('a cluster that was put back reuses no version, and refuses what it lacks', async () => {
  const world = new NodeWorld(3);
  const backup = `${world.root}/backup`;
  try {
    await world.startAll(nodes);
    const shared = await use(world, (db) => writeAll(db, 'shared'));
    await restartAll(world, (node) => world.copy(node, `copy${node}`));
    const lost = await use(world, async (db) => {
      assert.deepEqual(await versionsOf(db), shared.versions);
      await db.backup(backup);
      const written = await writeAll(db, 'lost');
      await db.backup(backup);
      return written;
    });
    await restartAll(world, (node) => {
      rmSync(world.folder(node), { recursive: true });
      renameSync(`${world.root}/copy${node}`, world.folder(node));
    });
    await use(world, async (db) => {
      const { versions, token } = await writeAll(db, 'again');
      assert.ok(Math.min(...versions, token) > Math.max(...lost.versions, lost.token));
      for (let round = 0; round < 5; round++) await writeAll(db, 'further');
      assert.equal(await firstValueSince(db, shared.position), 'again');
      assert.equal(await firstValueSince(db, lost.position), 'THEMIS_REVISION_COMPACTED');
      await assert.rejects(db.backup(backup), { code: 'THEMIS_FOLDER_INVALID' });
    });
  } finally {
    await world.close();
  }
});

test('a rolling restart begins no run, and a split keeps the floor of one', async () => {
  const world = new NodeWorld(3);
  const runs = () => use(world, async (db) => storeOf(db).watches.runRecords?.({}));
  try {
    await world.startAll(nodes);
    const first = await runs();
    for (const node of nodes) {
      await world.stop(node);
      await use(world, (db) => writeAll(db, 'rolling'));
      await world.startAll([node]);
    }
    assert.deepEqual(await runs(), first);
    await restartAll(world);
    assert.notDeepEqual(await runs(), first);
    const { versions, position } = await use(world, (db) => writeAll(db, 'whole'));
    await world.change({ kind: 'split', shard: 1 });
    await world.until(() => [...world.running.values()].every((one) => one.status().shards[3]));
    await use(world, async (db) => {
      const moved = await versionsOf(db);
      assert.ok(moved.every((version, at) => version >= must(versions[at], 'it was written')));
      const split = await writeAll(db, 'split');
      await writeAll(db, 'last');
      assert.equal(await firstValueSince(db, position), 'split');
      assert.equal(await firstValueSince(db, split.position), 'last');
    });
  } finally {
    await world.close();
  }
});

test('versions rise after the record of runs was lost', async () => {
  const world = new NodeWorld(3);
  try {
    await world.startAll(nodes);
    await restartAll(world);
    const before = await use(world, (db) => writeAll(db, 'before'));
    await withLostRuns(async () => {
      await restartAll(world);
      await use(world, versionsOf);
    });
    await use(world, async (db) => {
      const { versions, token } = await writeAll(db, 'after');
      assert.ok(Math.min(...versions, token) > Math.max(...before.versions));
      assert.equal(await firstValueSince(db, before.position), 'THEMIS_REVISION_COMPACTED');
    });
  } finally {
    await world.close();
  }
});

test.run();
