/** Concurrent lookups share one read of the catalog. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { CatalogLookup } from '../../../src/storage/blob/catalog-lookup.ts';

test('blobs that are gone cost no further read', async () => {
  const bytes = Buffer.alloc(1);
  const entries = [1, 3].map((blob) => ({ blob, key: bytes, manifest: bytes }));
  let reads = 0;
  const lookup = new CatalogLookup({
    async list(after, count) {
      reads++;
      return entries.filter(({ blob }) => blob > after).slice(0, count);
    },
  });
  const found = await Promise.all([1, 2, 3, 4].map((blob) => lookup.find(blob)));
  assert.equal([found.map((entry) => entry?.blob ?? null), reads], [[1, null, 3, null], 1]);
});

test.run();
