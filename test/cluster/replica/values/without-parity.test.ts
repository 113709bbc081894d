/** Large values that can lose fewer nodes than the logs of their shards. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { MiB, must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

test.after(keepProcessAlive());

const key = bytes('film');
/** Two stripes. */
const value = Buffer.alloc(5 * MiB, 'frames');
const keepsNoReplaced = { snapshotLogBytes: 65_536 };

function fragmentsOf({ cluster }: ClusterStore): number[] {
  return cluster.nodes.map((node) => node?.largeValues.fragments.count ?? 0);
}

async function repair(store: ClusterStore): Promise<void> {
  const job = await store.blobs.repair({ kind: 'survey' }, () => undefined);
  assert.ok(job.success, job.errorMessage ?? '');
}

test('no node may fail or stop from the first value without parity on', async () => {
  const store = await openOnDisk(
    newDisk(),
    clusterOptions({ ...keepsNoReplaced, redundancy: 'NONE' }),
  );
  await repair(store);
  assert.is(store.health().mayFail, 1);
  await store.put(key, value);
  for (const moment of ['written', 'surveyed', 'surveyed again', 'by the survey alone']) {
    const { verdict, mayFail, caveats, nodes } = store.health();
    assert.equal([verdict, mayFail], ['healthy', 0], moment);
    assert.match(caveats.join(), 'stored without parity');
    for (const { whyNotStop } of nodes) assert.match(`${whyNotStop}`, 'stored without parity');
    await repair(store);
  }
  await store.delete(key);
  while (fragmentsOf(store).some((count) => count > 0)) await new Promise(setImmediate);
  await repair(store);
  assert.is(store.health().mayFail, 1);
  await store.close();
});

test('a redundancy that needs more nodes than there are is a caveat', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ redundancyByPrefix: { a: '4+2' } }));
  assert.match(store.health().caveats.join(), '4+2 needs 5 replicas');
  await store.close();
});

test('five nodes may lose only one while a value has one parity fragment', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ replicas: 5, redundancy: '2+1' }));
  await repair(store);
  await store.put(key, value);
  assert.is(store.health().mayFail, 1);
  await repair(store);
  const { mayFail, nodes } = store.health();
  assert.equal([mayFail, nodes.flatMap(({ whyNotStop }) => whyNotStop ?? [])], [1, []]);
  await store.close();
});

test('a value keeps its chosen code when the store opens without the option', async () => {
  const disk = newDisk();
  const before = await openOnDisk(disk, clusterOptions({ redundancy: '2+1' }));
  await before.put(key, value);
  await before.close();

  const store = await openOnDisk(disk, clusterOptions());
  await repair(store);
  assert.equal([(await store.stat(key))?.large?.data, fragmentsOf(store)], [2, [2, 2, 2]]);
  await store.close();
});

test('a cluster that asks for parity keeps three copies of a value without', async () => {
  const disk = newDisk();
  const before = await openOnDisk(disk, clusterOptions({ redundancy: 'NONE' }));
  await before.put(key, value);
  const { blob, stripes } = must((await before.stat(key))?.large, 'it is large');
  await before.close();

  const store = await openOnDisk(disk, clusterOptions(keepsNoReplaced));
  for (const node of [...store.cluster.nodes, null]) {
    await repair(store);
    const { verdict, mayFail } = store.health();
    const count = fragmentsOf(store).reduce((sum, one) => sum + one);
    assert.equal([verdict, mayFail, count], ['healthy', 1, 3 * stripes]);
    await node?.largeValues.fragments.remove([{ blob, stripes, width: 1 }]);
    assert.ok(value.equals(must(await store.get(key), 'it is there')));
  }
  await store.delete(key);
  while (fragmentsOf(store).some((count) => count > 0)) await new Promise(setImmediate);
  await store.close();
});

test.run();
