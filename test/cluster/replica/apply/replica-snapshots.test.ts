/** Members compare their states: one that differs without a trace is rebuilt, and nobody else. */
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { KiB, must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import type { KeyValueStore } from '../../../../src/storage/state/index.ts';
import { toStoredKey } from '../../../../src/storage/state/records/state-key.ts';
import { MemoryFileSystem, MemoryStores } from '../../../doubles/index.ts';
import { hasRepairedState } from '../../../fixtures/state-repairs.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { pass } from '../../../fixtures/virtual-runtime.ts';
import { testProbes } from '../../../simulation/probe-table.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const snapshotLogBytes = 64 * KiB;
const divergences = /^themis_state_divergences_total (\d+)/m;

/** Lets the log grow until the condition holds. `writesMax` is many times what a test needs. */
async function growUntil(
  put: () => Promise<void>,
  holds: () => boolean | Promise<boolean>,
  writesMax = 5_000,
): Promise<void> {
  for (let written = 0; !(await holds()); written++) {
    assert.ok(written < writesMax, 'members have compared their states');
    await put();
    await pass(1);
  }
}

test('members whose log has grown are compared, and found equal', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ snapshotLogBytes }));
  const fill = () => store.put(bytes('filler'), Buffer.alloc(4 * KiB));
  await growUntil(fill, async () => /result="equal"\} [3-9]/.test(await store.metrics()));
  assert.equal(store.health().findings, []);
  await store.close();
});

/** Stores of which that of node 2 never keeps the key `lost`. */
class ForgetfulStores extends MemoryStores {
  override async open(path: string): Promise<KeyValueStore> {
    const store = await super.open(path);
    // A state is rebuilt beside its folder, under a longer name.
    if (!path.startsWith('/cluster/node-2/shards/group-1/state')) return store;
    const create = store.batch.bind(store);
    store.batch = () => {
      const batch = create();
      const put = batch.put.bind(batch);
      batch.put = (key, value) => {
        if (bytes('lost').compare(key) !== 0) put(key, value);
      };
      return batch;
    };
    return store;
  }
}

test('a node whose state differs however often it is rebuilt takes part no more', async () => {
  const disk = { fileSystem: new MemoryFileSystem(), stores: new ForgetfulStores() };
  const store = await openOnDisk(disk, clusterOptions({ snapshotLogBytes }));
  await store.put(bytes('lost'), bytes('here'));
  const fill = () => store.put(bytes('filler'), Buffer.alloc(4 * KiB));
  await growUntil(fill, () => store.cluster.nodes[1]?.isRunning === false);
  // It may have led the metadata.
  await store.cluster.whenServed(0);
  const { findings } = store.health();
  const advice = 'themis shard compare 1 names the keys.';
  assert.equal(findings.slice(1), [`Shard 1: reads may be wrong on node 2; ${advice}`]);
  assert.match(findings[0] ?? '', /^Node 2 does not run: .* It was rebuilt 3 times before\./);
  assert.is(String(await store.get(bytes('lost'))), 'here');
  await store.close();
});

test('a record that LevelDB lost is back on real stores, and one node was rebuilt', async () => {
  const folder = temporaryFolder();
  const options = { replicas: 3, shards: 1, segmentBytes: 256 * KiB, snapshotLogBytes } as const;
  const state = join(folder, 'node-2/shards/group-1/state');
  let db = await open(folder, options);
  for (let i = 0; i < 20; i++) await db.put(`k${i}`, `v${i}`);
  // Node 2 need not be of the majority that has acknowledged them.
  while ((await db.health()).groups.some(({ behind }) => behind > 0)) {
    await new Promise(setImmediate);
  }
  await db.close();
  assert.ok(await lose(state, 'k7'), 'it was there');
  db = await open(folder, options);
  const fill = () => db.put('filler', 'x'.repeat(4 * KiB));
  const isRepaired = async () =>
    (await hasRepairedState(db)) && (await db.health()).verdict === 'healthy';
  // On real files, the usual bound takes minutes to fail.
  await growUntil(fill, isRepaired, 750);
  assert.is(must(divergences.exec(await db.metrics()), 'there is a metric')[1], '1');
  assert.is(await db.get('k7'), 'v7');
  await db.close();
  assert.ok(await lose(state, 'k7'), 'it is there again');
});

/** Removes a record through LevelDB itself, so that no checksum tells; false when it is not there. */
async function lose(state: string, key: string): Promise<boolean> {
  const level = new ClassicLevel<Uint8Array, Uint8Array>(state, {
    keyEncoding: 'view',
    valueEncoding: 'view',
  });
  const stored = toStoredKey(bytes(key));
  const found = await level.get(stored);
  await level.del(stored);
  await level.close();
  return found !== undefined;
}

testProbes(test, import.meta.url);
test.run();
