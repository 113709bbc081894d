/** What opening a cluster takes and refuses. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type Attempt, defaultBudget } from '../../../../src/protocols/transaction/index.ts';
import { Participant } from '../../../../src/protocols/transaction/participant/participant.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { FaultyFileSystem } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';
import { spreadKeys } from '../../../promises/keys.ts';
import {
  bytes,
  type ClusterDisk,
  clusterOptions,
  newDisk,
  openOnDisk,
} from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

test('what options do not allow is refused, and says why', async () => {
  const disk = newDisk();
  const buffered = clusterOptions({ durability: 'buffered' });
  assert.is(await codeOfFailure(() => openOnDisk(disk, buffered)), 'THEMIS_CONFIG_INVALID');
  const store = await openOnDisk(disk, clusterOptions({ shards: 2 }));
  const again = () => openOnDisk(disk, clusterOptions({ shards: 2 }));
  assert.is(await codeOfFailure(again), 'LEVEL_LOCKED');
  await store.close();
  for (const other of [{ shards: 3 }, { replicas: 5 }]) {
    const options = clusterOptions(other);
    assert.is(await codeOfFailure(() => openOnDisk(disk, options)), 'THEMIS_CONFIG_INVALID');
  }
});

test('one replica is a cluster, too', async () => {
  const disk = newDisk();
  const options = clusterOptions({ replicas: 1, shards: 2 });
  const store = await openOnDisk(disk, options);
  await store.put(bytes('a'), bytes('1'));
  await store.close();
  const again = await openOnDisk(disk, options);
  assert.is(String(await again.get(bytes('a'))), '1');
  await again.close();
});

test('the open ends the transactions that were left open, so that getSync sees them', async () => {
  const [disk, options] = [newDisk(), clusterOptions({ shards: 4 })];
  const keys = spreadKeys('k').map(bytes);
  const store = await openOnDisk(disk, options);
  const { ask } = Participant.prototype;
  Participant.prototype.ask = function (name, message) {
    return message.kind === 'finish' ? new Promise(() => undefined) : ask.call(this, name, message);
  };
  const operations = keys.map((key) => ({ type: 'put', key, value: key }) as const);
  const run = async (attempt: Attempt) => attempt.write(operations);
  const commit = (attempt: Attempt) => attempt.commit(operations);
  await store.transactions
    .run({ run, commit, protocol: 'three-phase' }, defaultBudget)
    .finally(() => Object.assign(Participant.prototype, { ask }));
  await store.close();
  const again = await openOnDisk(disk, options);
  assert.equal(
    keys.map((key) => `${again.getSync(key)}`),
    keys.map(String),
  );
  await again.close();
});

test('a power cut while a cluster is created leaves one that opens', async () => {
  const disk = newDisk();
  const left: ClusterDisk[] = [];
  const watched = new FaultyFileSystem(disk.fileSystem, {
    onCall: ({ operation, target }, phase) => {
      if (phase === 'before' || operation !== 'rename' || !target?.endsWith('/node')) return;
      const stores = disk.stores.crashed((_path, unsynced) => unsynced);
      left.push({ fileSystem: disk.fileSystem.crash('keep-all'), stores });
    },
  });
  await (await openOnDisk(disk, clusterOptions(), watched)).close();
  assert.ok(left.length >= 9, 'each node is founded, stores its start, and becomes a member');
  for (const cut of left) {
    const store = await openOnDisk(cut, clusterOptions());
    await store.put(bytes('a'), bytes('1'));
    assert.is(String(await store.get(bytes('a'))), '1');
    await store.close();
  }
});

test('a node whose drive fails while the cluster opens is done without, and named', async () => {
  const disk = newDisk();
  const first = await openOnDisk(disk, clusterOptions());
  await first.put(bytes('a'), bytes('1'));
  await first.close();
  const path = 'node-1/node';
  const faulty = new FaultyFileSystem(disk.fileSystem, {
    rules: [{ operation: 'rename', path, error: 'EIO' }],
  });
  const store = await openOnDisk(disk, clusterOptions(), faulty);
  assert.is(faulty.fired(), 1);
  assert.is(String(await store.get(bytes('a'))), '1');
  await store.put(bytes('a'), bytes('2'));
  const { verdict, findings } = store.health();
  assert.is(verdict, 'degraded');
  assert.match(findings.join(), /Node 1 takes no part, since its folder cannot be used: .*EIO/);
  await store.close();
});

test.run();
