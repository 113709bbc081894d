/** The memory store: the contract, and what a crash may leave. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import type { KeyValueStore } from '../../../../src/storage/state/index.ts';
import { keyValueStoreContract, powerCutContract } from '../../../contract/key-value-store.ts';
import { MemoryStores } from '../../../doubles/index.ts';
import { codeOfFailure, hasCode } from '../../../fixtures/failures.ts';

keyValueStoreContract(test, 'memory', () => {
  let folders = 0;
  return { stores: new MemoryStores(), path: () => `/store-${folders++}` };
});

powerCutContract(test, 'memory', 200, () => {
  const stores = new MemoryStores();
  return {
    stores,
    path: () => '/store',
    valueBytes: 1,
    powerCut: (path, random) => {
      const left = stores.crashed((_path, unsynced) => random.below(unsynced + 1));
      assert.is(left.repair(path).kind, 'sound');
      return left.open(path);
    },
  };
});

const place = '/state';
const key = (n: number): Uint8Array => Uint8Array.of(n);

async function write(store: KeyValueStore, n: number, sync: boolean): Promise<void> {
  const batch = store.batch();
  batch.put(key(n), key(n));
  await store.write(batch, { sync });
}

test('a crash keeps what was synced and a prefix of the batches after it', async () => {
  for (let kept = 0; kept <= 2; kept++) {
    const stores = new MemoryStores();
    const store = await stores.open(place);
    await write(store, 1, false);
    await write(store, 2, true);
    await write(store, 3, false);
    await write(store, 4, false);
    assert.is(stores.unsynced(place), 2);
    stores.crash(place, kept);
    const again = await stores.open(place);
    const found = [1, 2, 3, 4].filter((n) => again.getSync(key(n)) !== undefined);
    assert.equal(found, [1, 2, 3, 4].slice(0, 2 + kept));
  }
});

test('each log loses its own end, and a store that is not repaired has the gap', async () => {
  const stores = new MemoryStores();
  const store = await stores.open(place);
  for (let i = 1; i <= 10; i++) await write(store, i, false);
  const left = [3, 0, 1];
  const foundIn = async (machine: MemoryStores): Promise<number[]> => {
    const opened = await machine.open(place);
    return [1, 2, 3, 4, 5, 6, 7, 8, 9, 10].filter((n) => opened.getSync(key(n)) !== undefined);
  };
  const cut = () => {
    const logs = [...left];
    return stores.crashed(() => logs.shift() ?? 0);
  };
  assert.equal(await foundIn(cut()), [1, 2, 3, 9]);
  const repaired = cut().crashed((_path, unsynced) => unsynced);
  repaired.repair(place);
  assert.equal(await foundIn(repaired), [1, 2, 3]);
  assert.equal(stores.repair('/elsewhere'), { kind: 'absent' });
});

test('a write that fails ends the handle for writes; a new one goes on', async () => {
  const stores = new MemoryStores();
  const store = await stores.open(place);
  await write(store, 1, false);
  stores.failWrites(place, new ThemisError('THEMIS_DISK_FULL', 'No space.'));
  assert.is(await codeOfFailure(write(store, 2, false)), 'THEMIS_DISK_FULL');
  stores.failWrites(place, null);
  assert.is(await codeOfFailure(store.clear({})), 'THEMIS_DISK_FULL');
  assert.ok(store.getSync(key(1)));
  const next = await stores.open(place);
  await write(next, 3, false);
  assert.equal(
    [1, 2, 3].map((n) => next.getSync(key(n)) !== undefined),
    [true, false, true],
  );
});

test('handles from before a crash are dead', async () => {
  const stores = new MemoryStores();
  const store = await stores.open(place);
  stores.crash(place, 0);
  assert.throws(() => store.getSync(key(1)), hasCode('THEMIS_CLOSED'));
});

test('damage is unnoticed by the store, and a refusal hits open', async () => {
  const stores = new MemoryStores();
  const store = await stores.open(place);
  await write(store, 1, false);
  stores.damage(place, key(1), () => key(9));
  assert.is(store.getSync(key(1))?.[0], 9);
  stores.refuse(place, new ThemisError('THEMIS_STATE_CORRUPT', 'broken'));
  assert.is(await codeOfFailure(stores.open(place)), 'THEMIS_STATE_CORRUPT');
  stores.refuse(place, null);
  await stores.open(place);
});

test('folders move with the one above them, and come back as an older copy has them', async () => {
  const stores = new MemoryStores();
  for (const path of ['/a/state', '/ab/state']) await write(await stores.open(path), 1, true);
  const older = stores.crashed((_path, unsynced) => unsynced);
  await write(await stores.open('/a/state'), 2, true);
  stores.moveBelow('/a', '/lost/1');
  assert.equal([stores.exists('/a/state'), stores.exists('/ab/state')], [false, true]);
  const moved = await stores.open('/lost/1/state');
  assert.equal([moved.getSync(key(1)), moved.getSync(key(2))].map(Boolean), [true, true]);
  stores.putBackBelow('/a', older);
  const before = await stores.open('/a/state');
  assert.equal([before.getSync(key(1)), before.getSync(key(2))].map(Boolean), [true, false]);
});

test.run();
