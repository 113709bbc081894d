/** Watches of a cluster, over leaders that are replaced or lost. */
// real-time: it changes leaders, and elections must end before the deadlines of its calls
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/base/index.js';
import type { ClusterStore } from '../../../src/cluster/embedded/cluster-store.js';
import { feedsOf } from '../../../src/engine/open-watch.js';
import { Watch } from '../../../src/engine/watch.js';
import { holdProcess } from '../../../src/io/index.js';
import { type Versions, versionsOf } from '../../../src/shard/watch-position.js';
import type { KeyRange } from '../../../src/state/index.js';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../cluster-world.js';

const release = holdProcess();
test.after(release);

const versionsAt = (position: string, shards: readonly number[]): Versions => {
  return must(versionsOf(position, shards), 'the position has all shards');
};

function watched(store: ClusterStore, range: KeyRange, since: Versions = new Map()) {
  return new Watch<string, string>({
    feeds: () => feedsOf(store.watchedShards(range)),
    range,
    since,
    decodeKey: String,
    decodeValue: String,
    attach: () => () => undefined,
  });
}

test('each commit comes once and in order while leaders change and one is lost', async () => {
  const disk = newDisk();
  let store = await openOnDisk(disk, clusterOptions());
  const watch = watched(store, {});
  const first = watch.next();
  const leaderNode = () => store.cluster.leaderOf(1)?.node.self.node ?? 1;
  const found: string[] = [];
  let since = '';
  for (let i = 0; i < 60; i++) {
    await store.put(bytes('k'), bytes(`${i}`));
    if (i === 20) await store.cluster.transfer(1, (leaderNode() % 3) + 1);
    if (i === 40) await store.cluster.stopNode(leaderNode());
    const { value } = await (i === 0 ? first : watch.next());
    for (const change of value?.changes ?? []) {
      found.push(change.type === 'put' ? (change.value ?? '') : 'deleted');
    }
    if (i === 29) since = value?.position ?? '';
  }
  const expected = Array.from({ length: 60 }, (_, i) => `${i}`);
  assert.equal(found, expected);
  await watch.close();
  await store.close();
  store = await openOnDisk(disk, clusterOptions());
  const again: string[] = [];
  for await (const { changes } of watched(store, {}, versionsAt(since, [1]))) {
    again.push(...changes.map((change) => (change.type === 'put' ? (change.value ?? '') : '')));
    if (again.length === 30) break;
  }
  assert.equal(again, expected.slice(30), 'also after a restart');
  await store.close();
});

test.run();
