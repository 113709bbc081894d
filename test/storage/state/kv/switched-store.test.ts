/** A store that is exchanged while it is read. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { bufferOf, ThemisError } from '../../../../src/runtime/base/index.ts';
import { type KeyValueStore, SwitchedStore } from '../../../../src/storage/state/index.ts';
import { MemoryStores } from '../../../doubles/index.ts';
import { codeOfFailure } from '../../../fixtures/failures.ts';

const key = Buffer.from('key');

async function storeWith(stores: MemoryStores, value: string): Promise<KeyValueStore> {
  const store = await stores.open(`/${value}`);
  const batch = store.batch();
  batch.put(key, Buffer.from(value));
  await store.write(batch, { sync: false });
  return store;
}

test('reads use the new store, and an iterator stays with its own', async () => {
  const stores = new MemoryStores();
  const switched = new SwitchedStore(await storeWith(stores, 'first'));
  const iterator = switched.iterate({});
  let isClosed = false;
  const closed = switched.switchTo(await storeWith(stores, 'second')).then(() => {
    isClosed = true;
  });
  assert.is(String(switched.getSync(key)), 'second');
  assert.is(String(await switched.get(key)), 'second');
  const [entry] = await iterator.nextv(1);
  assert.is(String(bufferOf(entry?.[1] ?? key)), 'first');
  assert.is(isClosed, false, 'it is in use');
  await iterator.close();
  await closed;
  await switched.close();
});

test('damage of the store before is not that of the new one', async () => {
  const stores = new MemoryStores();
  const damage = new ThemisError('THEMIS_STATE_CORRUPT', 'A block is damaged.');
  let fail: (error: unknown) => void = () => undefined;
  const damaged = new Promise<never>((_resolve, reject) => {
    fail = reject;
  });
  const close = async (): Promise<void> => undefined;
  const iterate = () => ({ nextv: () => damaged, close });
  const rotten = { get: () => damaged, getMany: () => damaged, iterate, close };
  const switched = new SwitchedStore(rotten as Partial<KeyValueStore> as KeyValueStore);
  const iterator = switched.iterate({});
  const reads = [switched.get(key), switched.getMany([key]).then(([value]) => value)];
  const scan = codeOfFailure(iterator.nextv(1));
  const left = switched.switchTo(await storeWith(stores, 'second'));
  fail(damage);
  assert.equal((await Promise.all(reads)).map(String), ['second', 'second']);
  assert.is(await scan, 'THEMIS_SNAPSHOT_EXPIRED');
  await iterator.close();
  await left;
  await switched.close();
});

test('closing does not wait for iterators', async () => {
  const stores = new MemoryStores();
  const switched = new SwitchedStore(await storeWith(stores, 'first'));
  switched.iterate({});
  const left = switched.switchTo(await storeWith(stores, 'second'));
  await switched.close();
  await left;
});

test.run();
