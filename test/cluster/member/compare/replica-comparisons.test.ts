/** Differences that are planted in replicas are named, and repaired where that is safe. */
// virtual-time: replicas in memory, and a wall clock that jumps by days
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../../src/cluster/member/embedded/cluster-store.ts';
import { rangeMark } from '../../../../src/protocols/consensus/index.ts';
import { MiB, must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import type { KeyValueStore } from '../../../../src/storage/state/index.ts';
import type { ShardComparison } from '../../../../src/store/contract/index.ts';
import { differenceText } from '../../../../src/store/health/index.ts';
import { MemoryFileSystem, MemoryStores } from '../../../doubles/index.ts';
import { stateRepairs } from '../../../fixtures/state-repairs.ts';
import { deadline, pass, steeredClock } from '../../../fixtures/virtual-runtime.ts';
import { whyNotWhole } from '../../../simulation/engine/whole-cluster.ts';
import { bytes, clusterOptions, openWithMovingStates } from '../../../worlds/embedded.ts';
import { type Planted, plant, recordOf } from './planted-records.ts';

const options = clusterOptions({ shards: 1, segmentBytes: 8 * MiB });
const dayMs = 24 * 3_600_000;
const keyAt = (at: number): string => `k${`${at}`.padStart(5, '0')}`;
const stateOf = (node: number, group = 1) => `/cluster/node-${node}/shards/group-${group}/state`;

/** Stores whose snapshots have point reads, which may give an older value than the scan. */
class ReadStores extends MemoryStores {
  /** By folder: the key that a get reads wrongly, until the folder is removed. */
  readonly misread = new Map<string, string>();
  /** Called with the keys of each point read. */
  read: (path: string, keys: readonly Uint8Array[]) => void = () => undefined;

  override async open(path: string): Promise<KeyValueStore> {
    const store = await super.open(path);
    const take = store.snapshot.bind(store);
    store.snapshot = () => {
      const snapshot = take();
      const get = async (key: Uint8Array) => {
        const name = Buffer.from(key);
        if (this.misread.get(path) === name.toString()) return recordOf(name, 'older');
        return (await snapshot.iterate({ gte: key, lte: key }).nextv(1))[0]?.[1];
      };
      const getMany = (keys: Uint8Array[]) => {
        this.read(path, keys);
        return Promise.all(keys.map(get));
      };
      return { ...snapshot, getMany };
    };
    return store;
  }

  override remove(path: string): void {
    this.misread.delete(path);
    super.remove(path);
  }

  override rename(from: string, to: string): void {
    this.misread.delete(from);
    super.rename(from, to);
  }
}

class Trial {
  readonly disk = { fileSystem: new MemoryFileSystem(), stores: new ReadStores() };
  #store: ClusterStore | null = null;

  static async filled(keys = 200, value = 'v'): Promise<Trial> {
    const trial = new Trial();
    await trial.reopen();
    for (let from = 0; from < keys; from += 100) {
      const names = Array.from({ length: 100 }, (_, at) => bytes(keyAt(from + at)));
      await trial.store.write(names.map((key) => ({ type: 'put', key, value: bytes(value) })));
    }
    await trial.settled();
    return trial;
  }

  get store(): ClusterStore {
    return must(this.#store, 'it is open');
  }

  async reopen(): Promise<void> {
    await this.#store?.close();
    this.#store = await openWithMovingStates(this.disk, options);
  }

  async plant(node: number, planted: Planted, group = 1): Promise<void> {
    await plant(await this.disk.stores.open(stateOf(node, group)), planted);
  }

  async settled(): Promise<void> {
    const isRestoring = () => this.store.cluster.runningHosts().some((host) => host.isRestoring);
    for (const isLate = deadline(); isRestoring() || whyNotWhole(this.store) !== null;) {
      assert.not(isLate(), whyNotWhole(this.store) ?? 'a state is restored');
      await pass(20);
    }
  }

  async compare(shard = 1): Promise<ShardComparison> {
    return must((await this.store.compareReplicas(shard))[0], 'there is a result');
  }

  async passes(result: ShardComparison['result']): Promise<number> {
    const line = new RegExp(`^themis_replica_comparisons_total{result="${result}"} (\\d+)`, 'm');
    return Number(line.exec(await this.store.metrics())?.[1]);
  }
}

/** Longer than a leader takes to notice that a pass is due. */
const checkMs = limits.comparisonDelayMs + 20_000;

interface Case {
  readonly planted?: Readonly<Record<number, Planted>>;
  readonly misread?: Readonly<Record<number, string>>;
  readonly found: readonly string[];
  /** The nodes that each pass rebuilds. */
  readonly rebuilt: readonly (readonly number[])[];
}

const data = 'other data than a quorum on';
const get = 'a get disagrees with a scan on';
const cases: Readonly<Record<string, Case>> = {
  'a changed value': {
    planted: { 2: { k00007: 'w' } },
    found: [`key "k00007": ${data} node 2`],
    rebuilt: [[2]],
  },
  'missing keys': {
    planted: { 1: { k00000: null, k00001: null, k00002: null, k00199: null } },
    found: [`3 keys from "k00000" to "k00002": ${data} node 1`, `key "k00199": ${data} node 1`],
    rebuilt: [[1]],
  },
  'extra keys, at both ends of the order': {
    planted: { 3: { '': 'v', '\xffz': 'v' } },
    found: [`key "": ${data} node 3`, `key "\\xffz": ${data} node 3`],
    rebuilt: [[3]],
  },
  'a get that gives an older value': {
    misread: { 2: 'k00042' },
    found: [`key "k00042": ${get} node 2`],
    rebuilt: [[2]],
  },
  'the same wrong get on all nodes, which are rebuilt in turn': {
    misread: { 1: 'k00042', 2: 'k00042', 3: 'k00042' },
    found: [`key "k00042": ${get} nodes 1, 2 and 3`],
    rebuilt: [[1], [2], [3]],
  },
  'wrong data on one node, before a wrong get on another': {
    planted: { 3: { k00100: 'w' } },
    misread: { 1: 'k00042' },
    found: [`key "k00042": ${get} node 1`, `key "k00100": ${data} node 3`],
    rebuilt: [[3], [1]],
  },
  'two nodes that are wrong at different keys, so that neither may be copied': {
    planted: { 1: { k00001: 'w' }, 2: { k00150: 'w' } },
    found: [`key "k00001": ${data} node 1`, `key "k00150": ${data} node 2`],
    rebuilt: [],
  },
  'three values of one key': {
    planted: { 1: { k00001: 'w' }, 2: { k00001: 'x' } },
    found: ['key "k00001": no quorum for one value among nodes 1, 2 and 3'],
    rebuilt: [],
  },
};

for (const [name, { planted = {}, misread = {}, found, rebuilt }] of Object.entries(cases)) {
  test(`a comparison names ${name}`, async () => {
    const trial = await Trial.filled();
    const { store, disk } = trial;
    for (const [node, records] of Object.entries(planted)) await trial.plant(+node, records);
    for (const [node, key] of Object.entries(misread)) disk.stores.misread.set(stateOf(+node), key);
    const first = await trial.compare();
    // At once, since the store is healthy again after the rebuild.
    const { verdict, findings } = store.health();
    assert.equal([first.result, first.differences.map(differenceText)], ['different', found]);
    assert.equal(first.rebuilt, rebuilt[0] ?? []);
    assert.is(await trial.passes('different'), 1);
    const [event] = await store.events({ level: 'error' });
    assert.is(event?.event, 'replicas differ');
    assert.ok(event?.message.endsWith(`${found.join('; ')}.`), event?.message);
    assert.is.not(verdict, 'healthy');
    assert.not.match(findings.join(), /k00/, 'callers without a role see the findings');
    for (const nodes of rebuilt.slice(1)) {
      await trial.settled();
      assert.equal((await trial.compare()).rebuilt, nodes);
    }
    await trial.settled();
    const isRepaired = rebuilt.length > 0;
    assert.is((await trial.compare()).result, isRepaired ? 'equal' : 'different');
    assert.is(/reads may be wrong/.test(store.health().findings.join()), !isRepaired);
    await store.close();
  });
}

test('the metadata shard is compared, too', async () => {
  const trial = await Trial.filled();
  await trial.plant(2, { stray: 'v' }, 0);
  const all = await trial.store.compareReplicas(null);
  const results = all.map(({ shard, result, rebuilt }) => [shard, result, rebuilt]);
  assert.equal(results, [
    [0, 'different', [2]],
    [1, 'equal', []],
  ]);
  await trial.store.close();
});

test('a node that is down is not called equal, and leaves no quorum against another', async () => {
  const trial = await Trial.filled();
  await trial.store.cluster.stopNode(3);
  const { result, uncompared } = await trial.compare();
  assert.equal([result, uncompared.map(({ node }) => node)], ['incomplete', [3]]);
  await trial.plant(2, { k00007: 'w' });
  const { differences, rebuilt } = await trial.compare();
  assert.equal([differences.map(({ cause }) => cause), rebuilt], [['no-quorum'], []]);
  await trial.store.close();
});

test('a range mark is no mark for releases that know only those with a payload', () => {
  assert.equal([rangeMark(7).payload.length, rangeMark(7).client], [0, 0]);
});

test('ranges are exact over the borders of steps, and their number is bounded', async () => {
  const keys = 6_000;
  const trial = await Trial.filled(keys, 'v'.repeat(1_500));
  const gone = Array.from({ length: 5_590 }, (_, at) => [keyAt(10 + at), null]);
  const changed = Array.from({ length: 150 }, (_, at) => [keyAt(5_601 + 2 * at), 'w']);
  await trial.plant(2, Object.fromEntries([...gone, ...changed]));
  const { differences, unlistedKeys } = await trial.compare();
  const [first, second] = differences.map(differenceText);
  assert.is(first, `5590 keys from "k00010" to "k05599": ${data} node 2`);
  assert.is(second, `key "k05601": ${data} node 2`);
  assert.equal([differences.length, unlistedKeys], [limits.comparisonRangesMax, 51]);
  await trial.store.close();
});

test('replicas are equal beside steady writes', async () => {
  const trial = await Trial.filled();
  let [writes, isWriting] = [0, true];
  const writers = Array.from({ length: 8 }, async () => {
    while (isWriting) await trial.store.put(bytes(keyAt(writes++ % 200)), bytes(`${writes}`));
  });
  for (let pass = 0; pass < 20; pass++) assert.is((await trial.compare()).result, 'equal');
  isWriting = false;
  await Promise.all(writers);
  assert.ok(writes > 100, `${writes} writes`);
  await trial.store.close();
});

test('a pass waits while its leader has no room for a mark', async () => {
  const trial = await Trial.filled();
  const digests = must(
    trial.store.cluster.hostsOf(1).find((host) => host.isServing)?.digests,
    'it leads',
  );
  const [mark, expect] = [digests.mark.bind(digests), digests.expect.bind(digests)];
  let [refusals, steps] = [3, 0];
  digests.mark = async (id) => (refusals-- > 0 ? null : mark(id));
  digests.expect = (id, query) => {
    steps++;
    expect(id, query);
  };
  assert.equal([(await trial.compare()).result, steps], ['equal', 1]);
  await trial.store.close();
});

test('an idle store is compared once a day, also if its clock was ahead', async () => {
  const trial = await Trial.filled();
  const passesAfter = async (jumpMs: number): Promise<number> => {
    steeredClock.jumpWall(jumpMs);
    await pass(checkMs);
    return trial.passes('equal');
  };
  assert.is(await passesAfter(0), 2, 'the metadata shard and shard 1');
  assert.is(await passesAfter(dayMs / 2), 2);
  assert.is(await passesAfter(dayMs / 2 - 600_000), 4);
  await trial.plant(2, { k00007: 'w' });
  await passesAfter(-365 * dayMs);
  assert.is(await trial.passes('different'), 1);
  assert.match((await stateRepairs(trial.store)).join(), 'node-2/shards/group-1/state');
  await trial.store.close();
});

test('restarts neither repeat nor postpone the daily comparison', async () => {
  const trial = await Trial.filled();
  const passes: number[] = [];
  for (let start = 0; start < 4; start++) {
    await pass(checkMs);
    passes.push(await trial.passes('equal'));
    steeredClock.jumpWall(dayMs / 3);
    await trial.reopen();
  }
  assert.equal(passes, [2, 0, 0, 2]);
  await trial.store.close();
});

test('the daily pass rests between its steps, and a restart resumes it', async () => {
  const trial = await Trial.filled(12_000, 'v'.repeat(1_500));
  const reads: { key: string; atMs: number }[] = [];
  // The keys of a step of 8 MiB, in pages of 128.
  const pagesOfStep = 44;
  trial.disk.stores.read = (path, [key = []]) => {
    if (path !== stateOf(1)) return;
    reads.push({ key: Buffer.from(key).toString(), atMs: steeredClock.monotonicMs() });
    // The first step lasts until its position is due to be saved.
    if (reads.length < pagesOfStep) steeredClock.advance(limits.comparisonSaveMs / pagesOfStep);
  };
  while (reads.length <= pagesOfStep) await pass(100);
  const [lastPage, secondStep] = reads.slice(pagesOfStep - 1);
  const restMs = (1_000 * limits.comparisonStepBytes) / limits.comparisonBytesPerSecond;
  assert.ok(lastPage && secondStep && secondStep.atMs - lastPage.atMs >= restMs - 1);
  await trial.reopen();
  reads.length = 0;
  while ((await trial.passes('equal')) === 0) await pass(1_000);
  assert.is(reads[0]?.key, secondStep.key);
  await trial.store.close();
});

test.after(keepProcessAlive());
test.run();
