/** Repairs and scrubs that somebody asks a cluster for, in its process and through its nodes. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import type { RoutedStore } from '../../../../src/cluster/router/routed-store.ts';
import { KiB, MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import type { RepairJob, RepairRequest } from '../../../../src/storage/blob/index.ts';
import { pass } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { serveCluster } from '../../../worlds/served-cluster.ts';

const release = keepProcessAlive();
test.after(release);

const key = bytes('film');
const value = Buffer.alloc(9 * MiB, 'frames');

interface Ended {
  readonly job: RepairJob;
  readonly progress: readonly RepairJob[];
}

async function run(store: Pick<RoutedStore, 'blobs'>, request: RepairRequest): Promise<Ended> {
  const progress: RepairJob[] = [];
  const job = await store.blobs.repair(request, (one) => progress.push(one));
  return { job, progress };
}

function outcome({ job }: Ended) {
  const { documentsScanned, documentsRepaired, documentsFailed, success } = job;
  return [documentsScanned, documentsRepaired, documentsFailed, success];
}

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await pass(5);
}

/** Deletes fragments of a value at some of the nodes. */
async function lose(store: ClusterStore, name: Uint8Array, nodes: readonly number[]) {
  const { large } = must(await store.stat(name), 'it is there');
  const { blob, stripes } = must(large, 'it is large');
  for (const node of nodes) {
    const { fragments } = must(store.cluster.nodes[node - 1], 'it runs').largeValues;
    await fragments.remove([{ blob, stripes, width: 3 }]);
  }
}

for (const way of ['in its process', 'through its nodes']) {
  test(`missing and damaged fragments are found and rebuilt, asked for ${way}`, async () => {
    const disk = newDisk();
    const { store, connect } = await serveCluster(disk, clusterOptions({ shards: 3 }));
    const client = way === 'in its process' ? null : await connect();
    const asked = client ?? store;
    for (const name of ['a', 'b', 'c', 'd']) await store.put(bytes(name), value);
    await store.put(key, value);

    // Leaders look at their values when they begin; what is missing then is rebuilt by that.
    await until(() => store.health().shards.every(({ lastScan }) => lastScan !== null));
    for (const [at, kind] of (['survey', 'scrub'] as const).entries()) {
      await store.put(bytes(`new ${at}`), value);
      await run(asked, { kind });
      const whole = store.health().shards.map(({ documentsHealthy }) => documentsHealthy);
      assert.is(
        whole.reduce((sum, count) => sum + count),
        6 + at,
        'a job counts as a survey',
      );
    }
    for (const at of [0, 1]) await store.delete(bytes(`new ${at}`));
    await lose(store, key, [1]);
    assert.equal(outcome(await run(asked, { kind: 'survey' })), [5, 1, 0, true]);
    assert.equal(outcome(await run(asked, { kind: 'survey' })), [5, 0, 0, true]);

    const volume = disk.fileSystem.paths().find((path) => path.endsWith('.volume'));
    disk.fileSystem.flipBit(must(volume, 'a node has fragments'), 64 * KiB, 4);
    const scrub = await run(asked, { kind: 'scrub' });
    assert.equal(outcome(scrub), [5, 1, 0, true]);
    assert.is(scrub.job.bytes, scrub.job.bytesTotal);
    assert.ok(scrub.job.bytes >= (await store.space.totals()).largeBytes);
    assert.ok(scrub.progress.some(({ bytes: read, bytesTotal }) => read > 0 && read < bytesTotal));

    await lose(store, key, [1, 2, 3]);
    const lost = await run(asked, { kind: 'key', key });
    assert.equal(outcome(lost), [1, 0, 1, false]);
    assert.match(must(lost.job.errorMessage, 'it says why'), /needs 1 of its fragments.*have 0/);
    assert.equal(outcome(await run(asked, { kind: 'survey' })), [5, 0, 1, false]);
    assert.equal(outcome(await run(asked, { kind: 'key', key: bytes('a') })), [1, 0, 0, true]);
    assert.equal(outcome(await run(asked, { kind: 'key', key: bytes('none') })), [0, 0, 0, true]);
    await client?.close();
    await store.close();
  });
}

test('a long value is verified in steps, at the next leader as well', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ redundancy: 'MIRROR:2' }));
  const stripes = limits.verifiedStripesMax + 1;
  await store.put(key, Buffer.alloc(stripes * 4 * MiB, 'frames'));
  const leader = must(store.cluster.leaderOf(1), 'it leads').driver;
  let stopped: Promise<void> | null = null;
  const job = await store.blobs.repair({ kind: 'scrub' }, ({ bytes: read }) => {
    if (read > 0) stopped ??= store.cluster.stopNode(leader.self.node);
  });
  assert.ok(stopped !== null, 'there was progress before the end');
  await stopped;
  assert.equal([job.documentsScanned, job.success], [1, true], job.errorMessage ?? '');
  const { large } = must(await store.stat(key), 'it is there');
  assert.is(large?.present, large?.fragments);
  await store.close();
});

test.run();
