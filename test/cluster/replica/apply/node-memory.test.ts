/** The groups of a node share one budget: a busy one gets it, and an idle one gives it back. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { groupBuffers, NodeMemory } from '../../../../src/cluster/replica/apply/node-memory.ts';
import { KiB, MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits, planMemory, validateOptions } from '../../../../src/runtime/config/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { codeThrown } from '../../../fixtures/failures.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

test.after(keepProcessAlive());

const plan = planMemory(validateOptions('node', { memoryBytes: 512 * MiB, cacheBytes: 64 * MiB }));

class Growing {
  bytes = 0;
  bytesMax = 0;

  resize(bytesMax: number): void {
    this.bytesMax = bytesMax;
    this.grow(0);
  }

  grow(by: number): void {
    this.bytes = Math.min(this.bytesMax, this.bytes + by);
  }
}

/** A group whose members lag, so that it keeps all entries that it may. */
function groupOf(memory: NodeMemory) {
  const trim = (bytesMax: number): void => {
    entries.bytes = Math.min(entries.bytes, bytesMax);
  };
  const entries = { bytes: 0, trim };
  const [ring, cache, memtable] = [new Growing(), new Growing(), new Growing()];
  memtable.resize(plan.memtableBytes);
  const flush = async (): Promise<void> => {
    memtable.bytes = 0;
  };
  const member = memory.join({ ring, cache, entries: () => entries, dropSettled() {}, flush });
  const use = (): void => {
    for (const buffer of [ring, cache, memtable]) buffer.grow(64 * KiB);
    entries.bytes += 64 * KiB;
    member.applied(64 * KiB);
    for (let i = 0; i < 64; i++) member.missed();
  };
  return { ring, cache, memtable, entries, use };
}

test('many busy groups stay within the budget, and one that is busy alone gets it', async () => {
  const memory = new NodeMemory(plan);
  const groups = Array.from({ length: 64 }, () => groupOf(memory));
  const checkSums = (): void => {
    const { ringsBytes, cacheBytes, memtablesBytes, entriesBytes } = plan;
    const budgets = { ring: ringsBytes, cache: cacheBytes, memtable: memtablesBytes };
    for (const [kind, most] of Object.entries({ ...budgets, entries: entriesBytes })) {
      const sum = groups.reduce((all, group) => all + group[kind as 'ring'].bytes, 0);
      assert.ok(sum <= 1.25 * most, `${kind}: ${sum}`);
    }
  };
  for (let i = 0; i < 64 * 100; i++) await must(groups[i % 64], 'a group').use();
  checkSums();
  const [busy, idle] = [must(groups[0], 'a group'), must(groups[1], 'a group')];
  for (let i = 0; i < 2_000; i++) await busy.use();
  checkSums();
  assert.ok(busy.ring.bytes > plan.ringsBytes / 2 && busy.cache.bytes > plan.cacheBytes / 2);
  assert.ok(idle.ring.bytes + idle.cache.bytes < plan.cacheBytes / 64);
});

test('a leader keeps few entries that all have, and all that a stopped member lacks', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 1 }));
  const write = async (valueBytes: number): Promise<void> => {
    const value = new Uint8Array(valueBytes);
    for (let i = 0; i < 100; i++) await store.put(bytes('key'), value);
  };
  const led = () => must(store.cluster.leaderOf(1)?.driver.replica(1), 'a leader');
  await write(limits.linkingRebaseBytes / 64);
  assert.ok(led().memoryBytes < 200 * KiB, `${led().memoryBytes} bytes`);
  const follower = store.cluster.hostsOf(1).find(({ isServing }) => !isServing);
  must(follower, 'a follower').driver.stop();
  const lacked = led().nextIndex;
  await write(4 * KiB);
  assert.ok(led().firstIndex <= lacked);
  await store.close();
});

test('memoryBytes sizes the cache, and refuses one that does not fit', () => {
  const memoryBytes = limits.runtimeBytes + 400 * MiB;
  assert.is(validateOptions('node', { memoryBytes }).cacheBytes, 100 * MiB);
  const tooLarge = () => validateOptions('node', { memoryBytes, cacheBytes: 301 * MiB });
  assert.is(codeThrown(tooLarge), 'THEMIS_CONFIG_INVALID');
  for (const cacheBytes of [MiB, 100 * MiB, 300 * MiB]) {
    const one = planMemory(validateOptions('node', { memoryBytes, cacheBytes }), 3);
    const { memtablesBytes, ringsBytes, logRingBytes, entriesBytes } = one;
    const own = one.cacheBytes + memtablesBytes + ringsBytes + logRingBytes + entriesBytes;
    assert.ok(3 * own + one.blockCacheBytes <= 400 * MiB);
  }
});

/** Node 1 has applied up to 9 and has 2 MiB of entries; node 2 has stored up to 7. */
const busyLeader = {
  leader: 1 as number | null,
  memoryBytes: 2 * MiB,
  hasJournal: false,
  hearsAll: true,
  isTakingSnapshot: false,
  wantedAfter: Infinity,
};
const settling: [string, Partial<typeof busyLeader>, number][] = [
  ['a leader drops what every member has', {}, 7],
  ['a follower that hears all members drops what it has applied', { leader: 2 }, 9],
  ['a follower keeps entries for a member that is away', { leader: 2, hearsAll: false }, 0],
  ['a group without a leader keeps its entries', { leader: null }, 0],
  ['entries stay until an archive has read them', { wantedAfter: 4 }, 4],
  ['entries stay during a snapshot', { isTakingSnapshot: true }, 0],
  ['a journal stays while it can be rewritten', { hasJournal: true, memoryBytes: MiB }, 3],
  ['a longer journal goes', { hasJournal: true }, 7],
  ['a part of a journal goes, however short', { memoryBytes: MiB }, 7],
];

for (const [name, change, expected] of settling) {
  test(name, () => {
    const it = { ...busyLeader, ...change };
    let droppedUpTo = 0;
    const replica = {
      ...it,
      membership: { members: [{ node: 1 }, { node: 2 }] },
      journalBase: 3,
      firstIndex: it.hasJournal ? 1 : 5,
      storedBy: (node: number) => (node === 1 ? 9 : 7),
      trim: (index: number) => (droppedUpTo = index),
    };
    const deps = {
      driver: { self: { node: 1 }, runningReplica: () => replica, hears: () => it.hearsAll },
      state: { client: { appliedIndex: 9 } },
      changes: it,
      isTakingSnapshot: () => it.isTakingSnapshot,
    };
    const buffers = groupBuffers(deps as never, {} as never);
    buffers.dropSettled(100);
    assert.is(droppedUpTo, expected);
    buffers.entries()?.trim(0);
    assert.is(droppedUpTo, 9, 'when memory is short, all that is applied goes');
  });
}

test.run();
