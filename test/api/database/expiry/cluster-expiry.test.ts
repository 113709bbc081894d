/** Expiry in a cluster: whoever leads deletes what has expired, and every replica does the same. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeFolder } from '../../../../src/cluster/member/index.ts';
import { shardFolder } from '../../../../src/cluster/replica/index.ts';
import { must } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { leaderKey, runsKey } from '../../../../src/storage/state/index.ts';
import { groupKey } from '../../../../src/storage/state/records/state-key.ts';
import { stateDirectory } from '../../../../src/store/core/folder/state-copy.ts';
import { transferLeader } from '../../../cluster/member/embedded/transfer-leader.ts';
import { until, virtualClock } from '../../../fixtures/virtual-runtime.ts';
import {
  bytes,
  type ClusterDisk,
  clusterOptions,
  newDisk,
  openOnDisk,
} from '../../../worlds/embedded.ts';

const clock = virtualClock;
const release = keepProcessAlive();
test.after(release);

/** Keys and values that the state of each node has, beside its own records. */
async function states({ stores }: ClusterDisk): Promise<string[]> {
  const nodes = [1, 2, 3].map(async (node) => {
    const path = stateDirectory(shardFolder(nodeFolder('/cluster', node), 1));
    const store = await stores.open(path);
    const iterator = store.iterate({ lt: groupKey });
    const entries = await iterator.nextv(1_000);
    await iterator.close();
    await store.close();
    const values = entries.filter(
      ([key]) => ![leaderKey, runsKey].some((own) => key.includes(Buffer.from(own))),
    );
    return values.map((entry) => entry.map((part) => part.toString('hex')).join(' ')).join('\n');
  });
  return Promise.all(nodes);
}

/** Whether all nodes have the same one value. */
async function haveOne(disk: ClusterDisk): Promise<boolean> {
  const [first = '', ...others] = await states(disk);
  return first.split('\n').length === 1 && others.every((other) => other === first);
}

test('what was put at one leader is deleted by the next one, on all nodes alike', async () => {
  const disk = newDisk();
  const store = await openOnDisk(disk, clusterOptions());
  const expiresMs = clock.wallMs() + 5;
  const puts = Array.from({ length: 20 }, (_, i) => {
    return store.write([{ type: 'put', key: bytes(`short${i}`), value: bytes('v'), expiresMs }]);
  });
  await Promise.all([...puts, store.put(bytes('kept'), bytes('v'))]);
  const { cluster } = store;
  const leader = must(cluster.leaderOf(1), 'the shard has a leader').driver.self.node;
  await transferLeader(cluster, 1, (leader % 3) + 1);
  await until('they have expired', () => clock.wallMs() >= expiresMs);
  assert.is(await store.get(bytes('short3')), undefined);
  assert.is(String(await store.get(bytes('kept'))), 'v');
  await until('one value is left', () => haveOne(disk));
  await store.close();
});

test('nodes whose clocks differ by hours hold the same, whoever leads', async () => {
  const disk = newDisk();
  const hourMs = 3_600_000;
  const offsets = new Map([
    [nodeFolder('/cluster', 1), -hourMs],
    [nodeFolder('/cluster', 2), hourMs],
  ]);
  const clockOf = (folder: () => string) => {
    return { ...clock, wallMs: () => clock.wallMs() + (offsets.get(folder()) ?? 0) };
  };
  const store = await openOnDisk(disk, clusterOptions(), undefined, undefined, clockOf);
  const put = (key: string, ttlMs: number) => {
    const expiresMs = Math.ceil(clock.wallMs() + ttlMs);
    return store.write([{ type: 'put', key: bytes(key), value: bytes('v'), expiresMs }]);
  };
  const { cluster } = store;
  const leader = () => cluster.leaderOf(1)?.driver.self.node;
  await put('half an hour', hourMs / 2);
  await put('a day', 24 * hourMs);
  for (const node of [1, 2, 3]) {
    if (leader() !== node) await transferLeader(cluster, 1, node);
    await until('it leads', () => leader() === node);
    if (node === 2) await until('one value is left', () => haveOne(disk));
  }
  assert.is(await store.get(bytes('half an hour')), undefined);
  assert.is(String(await store.get(bytes('a day'))), 'v');
  await store.close();
});

test.run();
