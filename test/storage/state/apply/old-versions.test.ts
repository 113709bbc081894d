/** The history: what snapshots read is kept, all of it and nothing else. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { KeyRange } from '../../../../src/runtime/base/index.ts';
import { must } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { portableKernel } from '../../../../src/runtime/kernel/index.ts';
import { Applier, readStateMeta } from '../../../../src/storage/state/index.ts';
import { historyRange, versionsRange } from '../../../../src/storage/state/records/state-key.ts';
import { MemoryStores } from '../../../doubles/index.ts';
import { StateUnderTest } from '../state-under-test.ts';

test('history is kept only for the versions that snapshots read', async () => {
  const state = new StateUnderTest(new MemoryStores(), '/state');
  await state.open();
  const put = async (value: number): Promise<void> => {
    state.commit([{ key: Uint8Array.of(1), value: Uint8Array.of(value) }]);
    await state.apply(state.committed);
  };
  await put(1);
  await put(2);
  assert.is(state.live.historyRecords, 0, 'nothing is kept while no snapshot is open');
  state.live.acquire(2);
  for (let i = 3; i < 10; i++) await put(i);
  assert.is(state.live.historyRecords, 1, 'one value per snapshot, however often it is replaced');
  state.live.acquire(9);
  await put(10);
  assert.is(state.live.historyRecords, 2);
  state.live.release(2);
  while (await state.applier.prune());
  assert.is(state.live.historyRecords, 1, 'a closed snapshot gives up its value');
  assert.is(await recordsIn(state, historyRange), 1, 'which is gone from the store as well');
  assert.equal(state.reader.getSync(Uint8Array.of(1), 9), Buffer.of(9));
});

async function recordsIn(state: StateUnderTest, space: KeyRange): Promise<number> {
  const iterator = state.store.iterate(space);
  const entries = await iterator.nextv(100);
  await iterator.close();
  return entries.length;
}

/** More keys than PinnedKeys lists. */
const manyKeys = Array.from({ length: 4 * limits.pruneRecordsMax + 10 }, (_, i) =>
  Uint8Array.of(i >>> 8, i & 0xff),
);

async function overwrite(state: StateUnderTest, keys: Uint8Array[]): Promise<void> {
  const value = Uint8Array.of(state.committed + 1);
  state.commit(keys.map((key) => ({ key, value })));
  await state.apply(state.committed);
}

/** At version 2, with a snapshot at version 1 that pins all of `manyKeys`. */
async function withLongHistory(): Promise<StateUnderTest> {
  const state = new StateUnderTest(new MemoryStores(), '/state');
  await state.open();
  await overwrite(state, manyKeys);
  state.live.acquire(1);
  await overwrite(state, manyKeys);
  assert.is(state.live.historyRecords, manyKeys.length);
  return state;
}

for (const isLast of [true, false]) {
  const which = isLast ? 'the last snapshot' : 'one of two snapshots';
  test(`pruning after ${which} goes in bounded steps and reaches every key`, async () => {
    const state = await withLongHistory();
    if (!isLast) state.live.acquire(2);
    state.live.release(1);
    assert.is(await state.applier.prune(), true, 'there is more');
    assert.is(state.live.historyRecords, manyKeys.length - limits.pruneRecordsMax);
    while (await state.applier.prune());
    assert.is(state.live.historyRecords, 0);
    assert.is(await recordsIn(state, historyRange), 0);
    assert.is(await recordsIn(state, versionsRange), 0);
  });
}

test('a short snapshot beside a long one is pruned in one step', async () => {
  const state = await withLongHistory();
  const key = must(manyKeys.at(-1), 'there are keys');
  state.live.acquire(2);
  await overwrite(state, [key]);
  state.live.release(2);
  assert.is(await state.applier.prune(), false);
  assert.is(state.live.historyRecords, manyKeys.length);
  assert.equal(state.reader.getSync(key, 1), Buffer.of(1));
});

for (const count of [1, manyKeys.length]) {
  test(`${count} values that two snapshots read stay until both are closed`, async () => {
    const state = new StateUnderTest(new MemoryStores(), '/state');
    await state.open();
    const keys = manyKeys.slice(0, count);
    await overwrite(state, keys);
    state.live.acquire(1);
    await overwrite(state, [Uint8Array.of(0)]);
    state.live.acquire(2);
    await overwrite(state, keys);
    state.live.release(1);
    while (await state.applier.prune());
    assert.is(state.live.historyRecords, count);
    assert.equal(state.reader.getSync(Uint8Array.of(0, 0), 2), Buffer.of(1));
    state.live.release(2);
    while (await state.applier.prune());
    assert.is(await recordsIn(state, historyRange), 0);
  });
}

test('a long snapshot that closes during a pass gets a pass of its own', async () => {
  const state = await withLongHistory();
  state.live.acquire(2);
  await overwrite(state, manyKeys);
  state.live.release(1);
  await state.applier.prune();
  state.live.release(2);
  while (await state.applier.prune());
  assert.is(state.live.historyRecords, limits.pruneRecordsMax, 'those that the pass had kept');
  while (await state.applier.prune());
  assert.is(await recordsIn(state, historyRange), 0);
});

test('several versions of a key in one batch are each kept for their snapshot', async () => {
  const state = new StateUnderTest(new MemoryStores(), '/state');
  await state.open();
  const key = Uint8Array.of(1);
  for (let version = 1; version <= 4; version++) {
    state.commit([{ key, value: Uint8Array.of(version) }]);
    if (version !== 2) state.live.acquire(version);
  }
  await state.apply(4);
  assert.is(state.live.historyRecords, 2, 'versions 1 and 3; nobody reads 2, and 4 is current');
  for (const version of [1, 3, 4]) {
    assert.equal(state.reader.getSync(key, version), Buffer.of(version));
  }
});

test('an applier that follows another one keeps the history that it left', async () => {
  const state = new StateUnderTest(new MemoryStores(), '/state');
  await state.open();
  const key = Uint8Array.of(1);
  const put = (value: number): void => state.commit([{ key, value: Uint8Array.of(value) }]);
  put(1);
  await state.apply(1);
  state.live.acquire(1);
  put(2);
  await state.apply(2);
  const { store, live: liveSnapshots } = state;
  const meta = await readStateMeta(store, portableKernel);
  assert.ok(typeof meta !== 'string');
  const next = new Applier({ store, kernel: portableKernel, liveSnapshots, meta, stream: 3 });
  state.live.acquire(2);
  put(3);
  assert.ok(next.append(state.memory, must(state.records[2], 'the third record')));
  await next.flush({ sync: false });
  state.live.release(2);
  while (await next.prune());
  assert.equal(state.reader.getSync(key, 1), Buffer.of(1));
});

test.run();
