/** Single deletes on a full disk where no snapshot fits: the state becomes the only local copy. */
// virtual-time: whole stores and clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../src/cluster/member/embedded/cluster-store.ts';
import { codeOf, KiB, MiB, ThemisError } from '../../src/runtime/base/index.ts';
import { keepProcessAlive, SystemError } from '../../src/runtime/io/index.ts';
import { toStoredKey } from '../../src/storage/state/records/state-key.ts';
import { transferLeader } from '../cluster/member/embedded/transfer-leader.ts';
import { FaultyFileSystem, type MemoryFileSystem } from '../doubles/index.ts';
import { codeOfFailure } from '../fixtures/failures.ts';
import { stateRepairs } from '../fixtures/state-repairs.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../worlds/embedded.ts';
import { copyOf, type Machine, newMachine, openOn, powerCut, statePath } from './memory-machine.ts';

test.after(keepProcessAlive());

const keys = Array.from({ length: 400 }, (_, i) => bytes(`k${1000 + i}`));
const kept = 10;
const unprotected = /a damaged state cannot be rebuilt/;
const damage = new ThemisError('THEMIS_STATE_CORRUPT', 'planted');
const stateOf = (node: number): string => `/cluster/node-${node}/shards/group-1/state`;

/** While `isFull`, it has no space for snapshots. `removed` is called for each file that goes. */
function fillable(files: MemoryFileSystem, removed = (): void => undefined) {
  const drive = new FaultyFileSystem(files, {
    onCall: ({ operation, path, write }, phase) => {
      if (!made.isFull) return;
      if (write !== undefined && path.includes('/snapshots/')) {
        throw new SystemError('ENOSPC', operation, path);
      }
      const isRemoval = operation === 'unlink' || operation === 'rename';
      if (phase === 'after' && isRemoval && /\.(wal|snapshot)$/.test(path)) removed();
    },
  });
  drive.space = (path) => {
    const freeBytes = made.isFull ? 128 * KiB : 1024 * MiB;
    return { ...files.space(path), totalBytes: 1024 * MiB, freeBytes };
  };
  const made = { drive, isFull: false };
  return made;
}

async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await new Promise(setImmediate);
}

async function isRefused(store: Pick<ClusterStore, 'put'>): Promise<boolean> {
  const put = async () => store.put(bytes('more'), bytes('v'));
  return (await put().catch(codeOf)) === 'THEMIS_DISK_FULL';
}

/** The delete that was under way may have been made. */
async function assertDeleted(store: Pick<ClusterStore, 'getMany'>, count: number): Promise<void> {
  const present = (await store.getMany(keys)).map((value) => value !== undefined);
  assert.equal(
    present.toSpliced(count, 1),
    keys.slice(1).map((_, at) => at >= count),
  );
}

test('a power cut at any step loses nothing, and a lost state is reported', async () => {
  const machine = newMachine();
  const cuts: [Machine, number][] = [];
  let deleted = 0;
  const disk = fillable(machine.files, () => {
    cuts.push([powerCut(machine, 'drop-unsynced'), deleted]);
  });
  const { store, clock, backend } = await openOn(machine, {}, disk.drive);
  await Promise.all(keys.map((key) => store.put(key, key)));
  await store.takeSnapshot();
  disk.isFull = true;
  backend.tick();
  assert.ok(await isRefused(store));
  for (const key of keys.slice(0, 150)) {
    clock.advance(10);
    await store.delete(key);
    deleted++;
    await new Promise(setImmediate);
  }
  assert.match(store.health().findings.join(), unprotected);
  await store.close();
  assert.ok(cuts.length > 5);
  for (const [cut, count] of cuts) {
    const lost = copyOf(cut);
    const again = (await openOn(cut)).store;
    await assertDeleted(again, count);
    await again.close();
    lost.stores.remove(statePath);
    const rebuilt = await openOn(lost).catch(codeOf);
    if (typeof rebuilt !== 'object') assert.is(rebuilt, 'THEMIS_SNAPSHOT_CORRUPT');
    else await assertDeleted(rebuilt.store, count).finally(() => rebuilt.store.close());
  }
  machine.stores.refuse(statePath, damage);
  for (const _ of [1, 2]) {
    assert.is(await codeOfFailure(() => openOn(machine)), 'THEMIS_SNAPSHOT_CORRUPT');
  }
  machine.stores.refuse(statePath, null);
  const state = await machine.stores.open(statePath);
  assert.ok(await state.get(toStoredKey(bytes('k1399'))), 'the damaged state stays in place');
});

/** Deletes all but the last keys, and returns the disk as a power cut then leaves it. */
async function shedAll(replicas: number, before = async (_: ClusterStore): Promise<void> => {}) {
  const disk = newDisk();
  const full = fillable(disk.fileSystem);
  const options = clusterOptions({ replicas, segmentBytes: 256 * KiB });
  const store = await openOnDisk(disk, options, full.drive, true);
  await Promise.all(keys.map((key) => store.put(key, key)));
  await store.takeSnapshot();
  await before(store);
  full.isFull = true;
  await until(() => isRefused(store));
  for (const key of keys.slice(0, -kept)) await store.delete(key);
  assert.match(store.health().findings.join(), unprotected);
  const folder = '/cluster/node-1/log';
  await until(async () => {
    await store.delete(bytes('none'));
    return disk.fileSystem.list(folder).filter((name) => name.endsWith('.wal')).length < 5;
  });
  const fileSystem = disk.fileSystem.crash('drop-unsynced');
  const cut = { fileSystem, stores: disk.stores.crashed(() => 0) };
  await store.close();
  const next = Object.assign(fillable(fileSystem), { isFull: true });
  return { cut, next, open: () => openOnDisk(cut, options, next.drive, true) };
}

async function whenWhole(store: ClusterStore): Promise<void> {
  await until(async () => !(await isRefused(store)) && store.health().verdict === 'healthy');
  for (let node = 1; node <= store.cluster.numbers.length; node++) {
    await until(
      async () =>
        store.cluster.groups()[1]?.leader === node || transferLeader(store.cluster, 1, node),
    );
    await assertDeleted(store, keys.length - kept);
  }
}

test('replicas restart from their states, and one that lags catches up with room', async () => {
  const { next, open } = await shedAll(3, (store) => store.cluster.stopNode(3));
  const store = await open();
  await assertDeleted(store, keys.length - kept);
  await store.delete(bytes('none'));
  await until(() => unprotected.test(store.health().findings.join()));
  next.isFull = false;
  await whenWhole(store);
  await store.close();
});

test('a replica whose state is then damaged comes from a peer with room', async () => {
  const { cut, next, open } = await shedAll(3);
  const store = await open();
  await assertDeleted(store, keys.length - kept);
  cut.stores.failWrites(stateOf(2), damage);
  await until(async () => {
    await store.delete(bytes('none'));
    return /Node 2, shard 1: the state cannot serve/.test(store.health().findings.join());
  });
  await assertDeleted(store, keys.length - kept);
  next.isFull = false;
  await until(async () => {
    await isRefused(store);
    return (await stateRepairs(store)).join().includes('node-2/shards/group-1/state');
  });
  await until(
    async () => store.cluster.groups()[1]?.leader === 2 || transferLeader(store.cluster, 1, 2),
  );
  await assertDeleted(store, keys.length - kept);
  await store.close();
});

test('an only replica whose state is then lost does not open', async () => {
  const { cut, open } = await shedAll(1);
  cut.stores.remove(stateOf(1));
  assert.match(await open().then(String, String), /no sound snapshot/);
});

test.run();
