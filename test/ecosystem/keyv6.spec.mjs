// The adapter under Keyv 6. Release 2 of @keyv/test-suite is for Keyv 5.
import { Keyv } from 'keyv6';
import { afterAll, expect, test } from 'vitest';
import { openMemory } from '../../dist/bundle/index.js';
import { KeyvThemis } from '../../dist/bundle/keyv.js';

const db = await openMemory();
afterAll(() => db.close());
const cacheIn = (name, namespace) => new Keyv({ store: new KeyvThemis(db, { name }), namespace });

test('each cache lists and clears its own entries', async () => {
  const caches = [undefined, 'a', 'a::b'].map((namespace) => cacheIn('spaces', namespace));
  await Promise.all(caches.map((cache, at) => cache.set('key', at)));
  for (const [at, cache] of caches.entries()) {
    const entries = [];
    for await (const entry of cache.iterator()) entries.push(entry);
    expect(entries).toEqual([['key', at]]);
    await cache.clear();
    expect(await cache.has('key')).toBe(false);
  }
});

test('calls for many keys answer for each, and pass their TTLs on', async () => {
  const cache = cacheIn('many', 'n');
  const entries = [
    { key: 'a', value: 1, ttl: 3_600_000 },
    { key: 'b', value: 2 },
  ];
  expect(await cache.setMany(entries)).toEqual([true, true]);
  const { expiresMs } = await db.sublevel('many', { keyEncoding: 'tuple' }).getEntry(['n', 'a']);
  expect(Math.round((expiresMs - Date.now()) / 3_600_000)).toBe(1);
  expect(await cache.deleteMany(['a', 'none'])).toEqual([true, false]);
  expect(await cache.getMany(['a', 'b'])).toEqual([undefined, 2]);
});
