/** A shard that no file has any more fails alone, and each step that its messages advise works. */
// virtual-time: whole clusters in memory
import assert from 'node:assert/strict';
import { test } from 'uvu';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import {
  type BreakpointHit,
  codeOf,
  KiB,
  messageOf,
  must,
  reachedBreakpoints,
} from '../../../../src/runtime/base/index.ts';
import type { ThemisOptions } from '../../../../src/runtime/config/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { discardKeys, versionFloorKey } from '../../../../src/storage/state/index.ts';
import { skipLostVersions } from '../../../../src/store/contract/index.ts';
import { durabilityOf } from '../../../../src/store/health/index.ts';
import { rejoins } from '../../../fixtures/state-repairs.ts';
import { until, virtualClock } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const names = (prefix: string) => Array.from({ length: 24 }, (_, at) => `${prefix}-${at}`);
const [older, newer] = [names('older'), names('newer')];
const padded = (key: string) => key.padEnd(12 * KiB);

/** Two shards. Only their snapshots have the older keys, and only their logs the newer ones. */
async function writtenStore(replicas: 1 | 3, snapshot = takeSnapshots) {
  const disk = newDisk();
  const sizes = { replicas, shards: 2, segmentBytes: 64 * KiB, snapshotLogBytes: 1024 * KiB };
  const open = (more: ThemisOptions = {}) =>
    openOnDisk(disk, clusterOptions({ ...sizes, ...more }));
  const store = await open();
  await skipLostVersions(store, virtualClock.wallMs());
  const floor = await store.get(versionFloorKey);
  for (const key of older) await store.put(bytes(key), bytes(padded(key)));
  await snapshot(store);
  for (const key of newer) await store.put(bytes(key), bytes(key));
  await whenEven(store);
  await store.close();

  const move = (from: string, to: string): void => {
    disk.fileSystem.removeTree(to);
    disk.stores.remove(`${to}/state`);
    disk.fileSystem.rename(from, to);
    disk.stores.moveBelow(from, to);
  };
  /** Returns the function that puts the folder back. */
  const lose = (node: number, shard: number) => {
    const [home, away] = [`/cluster/node-${node}/shards/group-${shard}`, `/away-${node}-${shard}`];
    // The log's history would rebuild so small a store.
    const log = `/cluster/node-${node}/log`;
    for (const name of disk.fileSystem.list(log).filter((one) => one.endsWith('.old'))) {
      disk.fileSystem.unlink(`${log}/${name}`);
    }
    move(home, away);
    return () => move(away, home);
  };
  const lost = older.filter((key) => store.shardOf(bytes(key)) === 1);
  return { open, lose, lost, floor, nodes: [1, 2, 3].slice(0, replicas) };
}

async function takeSnapshots(store: ClusterStore): Promise<void> {
  await whenEven(store);
  for (const { replica } of store.cluster.runningHosts()) await replica?.checkpoint.take();
}

/** The snapshots have the prepares, and the logs begin with commits that refer to them. */
async function takeSnapshotsInCommit(store: ClusterStore): Promise<void> {
  const pause = (message: unknown): void => {
    const request = message as BreakpointHit;
    if (request.point !== 'commit: decided') return;
    request.released = Promise.all(store.cluster.nodes.map((node) => node?.log.sealSegment())).then(
      () => takeSnapshots(store),
    );
  };
  reachedBreakpoints.subscribe(pause);
  const puts = names('batch').map((key) => {
    return { type: 'put', key: bytes(key), value: Buffer.alloc(KiB, key) } as const;
  });
  await store.write(puts).finally(() => reachedBreakpoints.unsubscribe(pause));
}

function whenEven({ cluster }: ClusterStore): Promise<void> {
  const isEven = () => cluster.groups().every(({ replicas }) => replicas.every(({ lag }) => !lag));
  return until('all replicas have every entry', isEven);
}

function whenHealthy(store: ClusterStore): Promise<void> {
  return until('it is healthy', () => store.health().verdict === 'healthy');
}

/** The keys that are not as they were written, each with the code of its error, or `absent`. */
async function missed(store: ClusterStore): Promise<string[]> {
  const reads = [...older, ...newer].map(async (key) => {
    const found = await store.get(bytes(key)).then((value) => `${value ?? 'absent'}`, codeOf);
    return found?.trim() === key ? [] : `${key}: ${found}`;
  });
  return (await Promise.all(reads)).flat();
}

for (const replicas of [1, 3] as const) {
  for (const step of ['put the files back', 'accept the loss']) {
    test(`a shard that none of ${replicas} has fails alone, until you ${step}`, async () => {
      const { open, lose, lost, floor, nodes } = await writtenStore(replicas);
      const putBacks = nodes.map((node) => lose(node, 1));
      const damaged = await open();
      const failing = lost.map((key) => `${key}: THEMIS_RANGE_DAMAGED`);
      assert.deepEqual(await missed(damaged), failing);
      const message = await damaged.get(bytes(must(lost[0], 'a key'))).catch(messageOf);
      assert.match(
        `${message}`,
        /keys from "" to the end are .* put missing files back.*accept-loss/,
      );
      assert.match(
        damaged.health().sentence,
        /^No replica can give some damaged keys of shard 1\./,
      );
      const isDamaged = () => damaged.health().nodes.every((one) => one.condition === 'damaged');
      await until('every node is called damaged', isDamaged);
      assert.equal(durabilityOf(damaged.health()).damagedShards, 1);
      await damaged.put(bytes('meanwhile'), bytes('written'));
      await damaged.close();

      const accepts = step === 'accept the loss';
      for (const putBack of accepts ? [] : putBacks) putBack();
      const store = await open(accepts ? { recovery: 'accept-loss' } : {});
      await whenHealthy(store);
      assert.deepEqual(await missed(store), accepts ? lost.map((key) => `${key}: absent`) : []);
      assert.equal(`${await store.get(bytes('meanwhile'))}`, 'written');
      for (const { replica } of store.cluster.hostsOf(1)) {
        assert.deepEqual(await replica?.store.get(versionFloorKey), floor, 'no version falls');
        const cursor = must(replica, 'it is whole').store.iterate(discardKeys);
        const discards = await cursor.nextv(2).finally(() => cursor.close());
        assert.equal(discards.length, accepts ? 1 : 0, 'each replica has the record of a discard');
      }
      await store.close();
    });
  }
}

test('a lost shard starts over after a commit whose prepare has left the log', async () => {
  const { open, lose, lost } = await writtenStore(1, takeSnapshotsInCommit);
  lose(1, 1);
  const store = await open({ recovery: 'accept-loss' });
  await whenHealthy(store);
  assert.deepEqual(
    await missed(store),
    lost.map((key) => `${key}: absent`),
  );
  await store.close();
});

test('two nodes that have each lost a shard get only that shard from the others', async () => {
  const { open, lose } = await writtenStore(3);
  lose(1, 1);
  lose(2, 2);
  const store = await open();
  await whenHealthy(store);
  assert.deepEqual([await missed(store), await rejoins(store)], [[], []]);
  assert.match(await store.metrics(), /^themis_file_repairs_total\{kind="state"\} 2$/m);
  await store.close();
});

for (const shards of [[0], [1, 2]]) {
  test(`a store without the shards ${shards} is refused until they are back`, async () => {
    const { open, lose } = await writtenStore(1);
    const putBacks = shards.map((shard) => lose(1, shard));
    const refusal = await open({ recovery: 'accept-loss' }).catch(messageOf);
    assert.match(`${refusal}`, /is missing or has no state.*Put the missing files back/);
    assert.doesNotMatch(`${refusal}`, /accept-loss|unsafe-recover/);
    for (const putBack of putBacks) putBack();
    const store = await open();
    assert.deepEqual(await missed(store), []);
    await store.close();
  });
}

test.run();
