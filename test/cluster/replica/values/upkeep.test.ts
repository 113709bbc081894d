/** What becomes of fragments that are lost, damaged, or named by nothing. */
// virtual-time: whole clusters in memory

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { unmetered } from '../../../../src/runtime/background/index.ts';
import { KiB, MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { pass, virtualClock } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { counts, fragmentsOf, upkeepOf } from './fragments.ts';

const release = keepProcessAlive();
test.after(release);

const key = bytes('{k}:film');
const value = Buffer.alloc(9 * MiB, 'frames');

async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await pass(5);
}

async function isWhole(store: ClusterStore): Promise<boolean> {
  const { large } = must(await store.stat(key), 'it is there');
  return large?.present === large?.fragments;
}

/** Repairs what is missing, and then brings the counts of the report up to date. */
async function survey(store: ClusterStore): Promise<void> {
  await store.blobs.repair({ kind: 'survey' }, () => undefined);
  await store.cluster.leaderOf(1)?.valueRepair?.repair?.survey();
}

test('fragments of a lost node are made anew on the others', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ redundancy: 'MIRROR:2' }));
  await store.put(key, value);
  const lost = store.cluster.leaderOf(1)?.driver.self.node === 1 ? 2 : 1;
  await store.cluster.stopNode(lost);
  await until(() => isWhole(store));
  assert.ok(value.equals(must(await store.get(key), 'two nodes have all of it')));
  await store.close();
});

test('a value with two copies gets a third, unless two are asked for', async () => {
  const disk = newDisk();
  for (const [options, stored] of [
    [{ redundancy: 'MIRROR:2' }, 6],
    [{ redundancyByPrefix: { '{k}': 'MIRROR:2' } }, 6],
    [{}, 9],
  ] as const) {
    const store = await openOnDisk(disk, clusterOptions(options));
    if ('redundancy' in options) await store.put(key, value);
    const total = () => counts(store).reduce((sum, count) => sum + count);
    await until(() => total() >= stored);
    await survey(store);
    assert.equal([total(), store.health().verdict], [stored, 'healthy']);
    await store.close();
  }
});

test('a damaged fragment is found and made anew', async () => {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions());
  await store.put(key, value);
  const volumes = disk.fileSystem.paths().filter((path) => path.endsWith('.volume'));
  const volume = must(volumes[0], 'a node has fragments');
  disk.fileSystem.flipBit(volume, 64 * KiB, 4);
  assert.ok(value.equals(must(await store.get(key), 'it is read around')));
  for (const fragments of fragmentsOf(store)) {
    const steps = upkeepOf(store, fragments, virtualClock).scrub(
      must(fragments.opened, 'open'),
      0,
      unmetered,
    );
    for await (const { bytes: read } of steps) assert.ok(read > 0);
  }
  assert.is(
    counts(store).reduce((sum, count) => sum + count, 0),
    8,
  );
  await survey(store);
  assert.is(await isWhole(store), true);
  await store.close();
});

test('a read passes the damaged copy of its own node, and deletes it', async () => {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions());
  await store.put(key, value);
  const leader = must(store.cluster.leaderOf(1), 'it leads').driver.self.node;
  const own = must(fragmentsOf(store)[leader - 1], 'it runs');
  const path = must(own.opened?.devices[0]?.path, 'it has a device');
  const volumes = disk.fileSystem.paths().filter((one) => one.endsWith('.volume'));
  const volume = volumes.find((one) => one.startsWith(path));
  disk.fileSystem.flipBit(must(volume, 'it has fragments'), 64 * KiB, 4);
  const { losses } = own;
  assert.ok(value.equals(must(await store.get(key), 'it is read around')));
  await pass(10);
  assert.is(own.losses, losses + 1);
  await store.close();
});

test('a scrub that is asked for counts sound and damaged fragments', async () => {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions());
  await store.put(key, value);
  const volume = disk.fileSystem.paths().find((path) => path.endsWith('.volume'));
  disk.fileSystem.flipBit(must(volume, 'a node has fragments'), 64 * KiB, 4);
  await store.blobs.repair({ kind: 'scrub' }, () => undefined);
  assert.match(await store.metrics(), /^themis_shard_fragments_damaged_total 1$/m);
  assert.match(await store.metrics(), /^themis_shard_fragments_verified_total [1-9]/m);
  await store.close();
});

/** What `health` and the metrics say of large values. */
async function toldOf(store: ClusterStore): Promise<string[]> {
  const { verdict, findings, shards } = store.health();
  const ofValues = findings.filter((finding) => /^\d+ large value/.test(finding));
  const lacking = /^themis_shard_redundancy_documents\{.*spare="(\w+)"\} [1-9]/m;
  const [, spare = 'whole'] = lacking.exec(await store.metrics()) ?? [];
  return [verdict, `${shards[0]?.documentsScanned} scanned`, spare, ...ofValues];
}

test('a value that is lost is told, and keeps no other from being made whole', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  const lost = bytes('{k}:lost');
  for (const one of [lost, key]) await store.put(one, value);
  const [first, ...others] = fragmentsOf(store);
  for (const [at, fragments] of [first, ...others].entries()) {
    for (const one of at === 0 ? [lost, key] : [lost]) {
      const { large } = must(await store.stat(one), 'it is there');
      const { blob, stripes } = must(large, 'it is large');
      await fragments?.remove([{ blob, stripes, width: 3 }]);
    }
  }
  await survey(store);
  assert.is(await isWhole(store), true);
  assert.equal(await toldOf(store), [
    'failed',
    '2 scanned',
    'lost',
    '1 large value has lost too many fragments.',
  ]);
  await store.delete(lost);
  await survey(store);
  assert.equal(await toldOf(store), ['healthy', '1 scanned', 'whole']);
  await store.close();
});

test('how many more fragments may be lost is told while there are too few nodes', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ redundancy: '2+1' }));
  await store.put(key, value);
  const leader = must(store.cluster.leaderOf(1), 'it leads');
  await store.cluster.stopNode((leader.driver.self.node % 3) + 1);
  await until(() => must(store.status().groups, 'it is a cluster').every(({ leader }) => leader));
  await survey(store);
  assert.equal(await toldOf(store), [
    'degraded',
    '1 scanned',
    '0',
    '1 large value lacks fragments; it can lose no more.',
  ]);
  await store.close();
});

test('fragments that no write names are deleted after their time and budget', async () => {
  let laterMs = 0;
  const { monotonicMs, wallMs } = virtualClock;
  const clock = { monotonicMs: () => monotonicMs() + laterMs, wallMs };
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions(), disk.fileSystem, false, () => clock);
  await store.put(key, value);
  await until(() => isWhole(store));
  const before = counts(store);
  const [first] = store.cluster.nodes;
  await first?.largeValues.values.stage([value]);
  const collect = async (spared = 0): Promise<number> => {
    let deleted = 0;
    for (const fragments of fragmentsOf(store)) {
      deleted += await upkeepOf(store, fragments, clock, spared).collect();
    }
    return deleted;
  };
  assert.is(await collect(), 0, 'a write may name them yet');
  laterMs = limits.unnamedValueMs + 1;
  assert.is(await collect(3 * value.length), 0, 'the history may name them');
  assert.ok((await collect()) > 0);
  assert.equal(counts(store), before);
  assert.ok(value.equals(must(await store.get(key), 'it has a name')));
  await store.close();
});

test.run();
