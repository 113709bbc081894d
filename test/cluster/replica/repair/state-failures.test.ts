/** A failure in the state of one replica affects that node's part only. */
// virtual-time: whole clusters in memory

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { StateFailure } from '../../../../src/cluster/replica/repair/state-failure.ts';
import {
  Deferred,
  type ErrorCode,
  MiB,
  must,
  ThemisError,
} from '../../../../src/runtime/base/index.ts';
import type { ThemisOptions } from '../../../../src/runtime/config/index.ts';
import { keepProcessAlive, type Timers } from '../../../../src/runtime/io/index.ts';
import { type KeyValueStore, pagesOf } from '../../../../src/storage/state/index.ts';
import { corrupt } from '../../../../src/storage/state/records/state-record.ts';
import { MemoryFileSystem, MemoryStores } from '../../../doubles/index.ts';
import { stateRepairs } from '../../../fixtures/state-repairs.ts';
import { pass, virtualTimers } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, openOnDisk } from '../../../worlds/embedded.ts';
import { transferLeader } from '../../member/embedded/transfer-leader.ts';

const release = keepProcessAlive();
test.after(release);

type Call = 'write' | 'get';

/** Stores of which one folder's calls fail while a test says so. */
class FailingStores extends MemoryStores {
  #rule: { path: RegExp; call: Call; code: ErrorCode; times: number } | null = null;
  /** Writes to the states of group 1 wait for it. */
  held: Promise<void> | null = null;

  /** Lets `times` calls fail in the state of group 1 on a node, or on each. */
  fail(node: number | 'each', call: Call, code: ErrorCode, times = Number.POSITIVE_INFINITY): void {
    const path = new RegExp(`/node-${node === 'each' ? '.' : node}/shards/group-1/state$`);
    this.#rule = { path, call, code, times };
  }

  heal(): void {
    this.#rule = null;
  }

  override async open(path: string): Promise<KeyValueStore> {
    const store = await super.open(path);
    const check = (call: Call): void => {
      const rule = this.#rule;
      if (rule === null || !rule.path.test(path) || rule.call !== call || rule.times === 0) return;
      rule.times--;
      throw new ThemisError(rule.code, `planted: ${call}`);
    };
    return {
      batch: () => store.batch(),
      write: async (batch, options) => {
        if (this.held !== null && path.endsWith('/group-1/state')) await this.held;
        check('write');
        await store.write(batch, options);
      },
      get: async (key) => {
        check('get');
        return store.get(key);
      },
      getSync: (key) => store.getSync(key),
      getMany: (keys) => store.getMany(keys),
      iterate: (range) => store.iterate(range),
      snapshot: () => store.snapshot(),
      clear: (range) => store.clear(range),
      approximateBytes: (from, to) => store.approximateBytes(from, to),
      compact: (from, to) => store.compact(from, to),
      countKeys: (range, most) => store.countKeys(range, most),
      close: () => store.close(),
    };
  }
}

async function openFailing(options: ThemisOptions = {}, fileSystem = new MemoryFileSystem()) {
  const stores = new FailingStores();
  // With ticks, since a log in memory looks for free space only then.
  const store = await openOnDisk({ fileSystem, stores }, clusterOptions(options), fileSystem, true);
  const { driver } = await store.cluster.whenServed(1);
  return { store, stores, fileSystem, leader: driver.self.node };
}

async function write(store: ClusterStore, name: string, count = 50): Promise<void> {
  const keys = Array.from({ length: count }, (_, i) => bytes(`${name}${i}`));
  await Promise.all(keys.map((key) => store.put(key, key)));
}

async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await pass(1);
}

function whenRepaired(store: ClusterStore, times = 1): Promise<void> {
  return until(async () => (await stateRepairs(store)).length >= times);
}

/** Every node has applied everything that the leader has committed. */
const isEven = (store: ClusterStore) => () =>
  must(store.cluster.groups()[1], 'there is a shard').replicas.every(({ applied }, _, all) => {
    return applied > 0 && applied === Math.max(...all.map((replica) => replica.applied));
  });

test('a leader whose state fails hands over, and its state is made anew', async () => {
  const { store, stores, leader } = await openFailing();
  await write(store, 'before');
  stores.fail(leader, 'write', 'THEMIS_IO', 1);
  await write(store, 'while');
  await whenRepaired(store);
  await write(store, 'after');
  await until(isEven(store));
  const event = `node-${leader}/shards/group-1/state: it was replaced: planted: write.`;
  assert.match((await stateRepairs(store)).join(), event);
  assert.equal(store.health().findings, []);
  assert.ok(
    (await transferLeader(store.cluster, 1, leader)) ||
      store.cluster.groups()[1]?.leader === leader,
  );
  assert.is(String(await store.get(bytes('while7'))), 'while7');
  await store.close();
});

test('a state without space comes back when there is some, as it was', async () => {
  const { store, stores, leader } = await openFailing();
  stores.fail(leader, 'write', 'THEMIS_DISK_FULL');
  await write(store, 'full');
  await until(() => store.cluster.groups()[1]?.leader !== leader);
  await write(store, 'more');
  const findings = store.health().findings.join();
  assert.match(findings, `Node ${leader}: its drive has no space for the state`);
  stores.heal();
  await until(() => store.health().verdict === 'healthy');
  await until(isEven(store));
  await store.close();
});

test('states on disks that others keep full are read, also at the next leader', async () => {
  const disk = new MemoryFileSystem({ capacityBytes: 96 * MiB });
  const { store, stores, leader } = await openFailing({}, disk);
  const keys = async (): Promise<string> => {
    const found: unknown[] = [];
    for await (const page of pagesOf(store.iterate({ lt: bytes('l') }), 2))
      found.push(...page.map(([key]) => key));
    return found.join();
  };
  await write(store, 'k', 4);
  await until(isEven(store));
  // A state without a folder counts as one that has space to reopen.
  for (const node of [1, 2, 3]) disk.makeDirectory(`/cluster/node-${node}/shards/group-1/state`);
  const other = disk.open('/other', { access: 'read-write', create: true });
  const fill = () => other.truncate(other.size() + disk.space('/').freeBytes);
  const filling = virtualTimers.every(1, fill);
  fill();
  stores.fail('each', 'write', 'THEMIS_DISK_FULL');
  await store.delete(bytes('k1'));
  const stalled = () => store.health().findings.filter((one) => one.includes('for the state'));
  await until(() => stalled().length === 3);
  assert.is(await keys(), 'k0,k2,k3');
  await store.delete(bytes('k2'));
  const next = (leader % 3) + 1;
  while (store.cluster.groups()[1]?.leader !== next) {
    await transferLeader(store.cluster, 1, next);
    await new Promise(setImmediate);
  }
  assert.is(await store.get(bytes('k2')), undefined);
  assert.is(await keys(), 'k0,k3');
  filling.cancel();
  other.truncate(0);
  stores.heal();
  await until(() => store.health().verdict === 'healthy');
  assert.is(await keys(), 'k0,k3');
  await store.close();
});

test('a new leader serves only when its state has every commit', async () => {
  const { store, stores, leader } = await openFailing();
  const held = new Deferred();
  stores.held = held.promise;
  await write(store, 'k', 1);
  const next = (leader % 3) + 1;
  const host = store.cluster.hostsOf(1).find(({ driver }) => driver.self.node === next);
  while (host?.leader !== next) {
    await transferLeader(store.cluster, 1, next);
    await new Promise(setImmediate);
  }
  for (let turn = 0; turn < 500; turn++) await new Promise(setImmediate);
  const hasServed = host.isServing;
  held.resolve();
  const value = await store.get(bytes('k0')).finally(() => store.close());
  assert.equal([hasServed, String(value)], [false, 'k0']);
});

test('a state that finds no space to reopen gets a part of the reserve', async () => {
  const disk = new MemoryFileSystem({ capacityBytes: 96 * MiB });
  const { store, stores, leader } = await openFailing({}, disk);
  const reserve = disk.open(`/cluster/node-${leader}/log/reserve`, { access: 'read-write' });
  reserve.truncate(8 * MiB);
  const other = disk.open('/other', { access: 'read-write', create: true });
  other.truncate(disk.space('/').freeBytes - 4 * MiB);
  stores.fail(leader, 'write', 'THEMIS_DISK_FULL', 1);
  const open = stores.open.bind(stores);
  stores.open = async (path) => {
    if (reserve.size() < 8 * MiB) return open(path);
    throw new ThemisError('THEMIS_DISK_FULL', 'planted: open');
  };
  await store.delete(bytes('none'));
  await until(() => reserve.size() < 8 * MiB);
  other.truncate(0);
  await until(() => store.health().verdict === 'healthy');
  await store.close();
});

test('a read that meets damage is answered by another replica', async () => {
  const { store, stores, leader } = await openFailing();
  await write(store, 'k');
  await until(isEven(store));
  stores.fail(leader, 'get', 'THEMIS_STATE_CORRUPT', 1);
  assert.is(String(await store.get(bytes('k7'))), 'k7');
  await whenRepaired(store);
  await store.close();
});

test('a state that neither snapshots here nor the log can restore comes from a peer', async () => {
  const { store, stores, fileSystem, leader } = await openFailing();
  await write(store, 'k');
  await until(isEven(store));
  await store.takeSnapshot();
  const folder = `/cluster/node-${leader}/shards/group-1/snapshots`;
  for (const name of fileSystem.list(folder)) fileSystem.unlink(`${folder}/${name}`);
  stores.fail(leader, 'write', 'THEMIS_IO', 1);
  await write(store, 'after');
  await whenRepaired(store);
  await until(isEven(store));
  await store.close();
});

/** Flips a bit of a record in a node's state, where only the record's own checksum shows it. */
async function damageRecord(stores: MemoryStores, node: number, key: string): Promise<void> {
  const state = await stores.open(`/cluster/node-${node}/shards/group-1/state`);
  const record = Buffer.from(must(await state.get(bytes(key)), 'the state has the key'));
  record.writeUInt8(record.readUInt8(0) ^ 1);
  const batch = state.batch();
  batch.put(bytes(key), record);
  await state.write(batch, { sync: true });
  await state.close();
}

test('a record that is wrong again after a rebuild makes the replica ask for a copy', async () => {
  const { store, stores, leader } = await openFailing();
  await write(store, 'k');
  for (const round of [1, 2]) {
    await until(isEven(store));
    await store.takeSnapshot();
    while (store.cluster.groups()[1]?.leader !== leader) {
      await transferLeader(store.cluster, 1, leader);
      await new Promise(setImmediate);
    }
    await damageRecord(stores, leader, `k${round}`);
    assert.is(String(await store.get(bytes(`k${round}`))), `k${round}`);
    await whenRepaired(store, round);
    const copies = (await store.events({})).filter(({ event }) => event === 'copy started');
    assert.is(copies.length, round - 1);
  }
  await store.close();
});

test('without a peer that leads, a replica soon uses the snapshot with the wrong record', () => {
  const failure = new StateFailure({} as Timers);
  const wrong = corrupt('a record', bytes('k'));
  failure.begin(wrong);
  failure.end();
  failure.begin(wrong);
  const waitsForCopy = (isLedByPeer: boolean): boolean => {
    try {
      failure.requireSoundSnapshot(isLedByPeer);
      return false;
    } catch (error) {
      failure.restoreFailed(error);
      return true;
    }
  };
  const waits = Array.from({ length: 9 }, () => waitsForCopy(false));
  assert.is(waits.indexOf(false), 8, 'eight retries take five seconds');
  assert.ok(waitsForCopy(true));
});

test('the state of an only replica is made anew from entries that have left memory', async () => {
  const { store, stores } = await openFailing({ replicas: 1, snapshotLogBytes: MiB });
  const fill = async (count: number, byte: number): Promise<void> => {
    const value = Buffer.alloc(MiB / 16, byte);
    for (let i = 0; i < count; i++) await store.put(bytes(`k${i}`), value);
  };
  await fill(96, 1);
  await store.takeSnapshot();
  // Less than the snapshot, so there is no other one yet; more than memory keeps.
  await fill(64, 2);
  const replica = store.cluster.leaderOf(1)?.driver.replica(1);
  assert.ok(must(replica, 'it leads').firstIndex > 100);
  stores.fail(1, 'get', 'THEMIS_STATE_CORRUPT', 1);
  await store.get(bytes('k90')).catch(() => undefined); // It may be answered by the new state.
  await whenRepaired(store);
  const values = await store.getMany(Array.from({ length: 96 }, (_, i) => bytes(`k${i}`)));
  assert.equal(
    values.map((value) => value?.[100]),
    Array.from(values, (_, i) => (i < 64 ? 2 : 1)),
  );
  await store.close();
});

test.run();
