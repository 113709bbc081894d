/** The cache of a plain store follows the machine's memory, unless `cacheBytes` says otherwise. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.js';
import { KiB, MiB } from '../../../src/runtime/base/index.js';
import { limits } from '../../../src/runtime/config/index.js';
import { temporaryFolder } from '../../fixtures/temporary-folder.js';

test('80 MiB of values that were read stay in the cache as far as it has room', async () => {
  const folder = temporaryFolder();
  const value = 'x'.repeat(32 * KiB);
  const keys = Array.from({ length: (80 * MiB) / value.length }, (_, at) => `key ${at}`);
  const filled = await open(folder);
  for (let at = 0; at < keys.length; at += 64) {
    await filled.batch(keys.slice(at, at + 64).map((key) => ({ type: 'put', key, value })));
  }
  await filled.close();
  for (const cacheBytes of [undefined, 16 * MiB]) {
    const db = await open(folder, { cacheBytes });
    const room = cacheBytes ?? limits.plainCacheBytes;
    const expected = Math.min(80 * MiB, 0.8 * room);
    let kept = 0;
    // A get that a thread answers leaves no block, and a compaction drops those of its tables.
    for (let pass = 0; pass < 10 && kept < expected; pass++) {
      for (const key of keys) assert.ok((await db.get(key)) === value, key);
      kept = Number(/^themis_state_cache_bytes\S* (\d+)$/m.exec(await db.metrics())?.[1]);
    }
    await db.close();
    assert.ok(kept >= expected && kept <= room, `${kept} of ${room} bytes`);
  }
});

test.run();
