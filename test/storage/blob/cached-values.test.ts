/** Hot large values are served from the read cache, within its budget, until they are deleted. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB, must } from '../../../src/runtime/base/index.ts';
import { offersPerLargeValue } from '../../../src/storage/state/cache/large-value-cache.ts';
import { ReadCache } from '../../../src/storage/state/index.ts';
import { fixture, manifestOf, put, randomValue, small } from './blob-fixture.ts';

function withCache() {
  const cache = new ReadCache(MiB);
  const made = fixture({ parts: { cache: cache.large } });
  const putHot = async (value: Uint8Array): Promise<Uint8Array> => {
    const manifest = await put(made.store, value);
    // The caller owns its result.
    for (let read = 0; read < offersPerLargeValue; read++)
      (await made.store.read(manifest)).fill(7);
    return manifest;
  };
  return { ...made, cache, putHot };
}

test('a hot value and its ranges need no device, and callers get copies', async () => {
  const { store, devices, putHot } = withCache();
  const value = randomValue(small);
  const manifest = await putHot(value);
  devices.fail(0, 1, 2, 3, 4, 5);
  (await store.read(manifest)).fill(7);
  assert.ok((await store.read(manifest)).equals(value));
  const range = await store.read(manifest, { start: 70_001, end: 90_000 });
  assert.ok(range.equals(value.subarray(70_001, 90_000)));
});

test('large values take at most a quarter of the cache, which blocks then lack', async () => {
  const { cache, putHot } = withCache();
  for (const seed of [1, 2, 3, 4]) await putHot(randomValue(small, seed));
  assert.equal([cache.bytes, cache.blockBytesMax <= 0.75 * MiB], [2 * small, true]);
  cache.resize(MiB / 2);
  assert.is(cache.bytes, small);
});

test('a deleted value is overwritten in the cache, also if a running read brings it', async () => {
  const { store, cache, putHot } = withCache();
  const manifest = await putHot(randomValue(small));
  const cached = must(cache.large.get(manifestOf(manifest).blob), 'it is hot');
  store.remove([store.extentOf({ manifest })]);
  assert.ok(cached.every((byte) => byte === 0));
  const other = await put(store, randomValue(small, 2));
  const reads = Array.from({ length: offersPerLargeValue }, () => store.read(other));
  store.remove([store.extentOf({ manifest: other })]);
  await Promise.all(reads);
  assert.is(cache.bytes, 0);
});

test.run();
