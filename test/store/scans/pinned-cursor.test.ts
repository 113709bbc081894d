/** A reader that continues after a failed read misses no entry. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MergedCursor } from '../../../src/protocols/transaction/index.ts';
import { codeOf, ThemisError } from '../../../src/runtime/base/index.ts';
import type { StoreCursor, StoreEntry } from '../../../src/storage/state/index.ts';
import { ListCursor, PinnedCursor } from '../../../src/store/scans/index.ts';
import { lastingPins } from '../../api/database/lasting-pins.ts';

/** Returns one key a read. `answered` runs after the key is taken, as a lost answer does. */
function shardOf(keys: string, answered: (read: number) => Promise<void>): StoreCursor {
  const entries = [...keys].map((key): StoreEntry => [Buffer.from(key), Buffer.from(key)]);
  const list = new ListCursor(entries, {});
  let reads = 0;
  return {
    async nextv() {
      const page = await list.nextv(1);
      await answered(++reads);
      return page;
    },
    seek: (target) => list.seek(target),
    close: () => list.close(),
  };
}

for (const failedRead of [1, 2, 3]) {
  test(`read ${failedRead} of a shard fails, and so do all reads until a seek`, async () => {
    const failing = shardOf('ace', async (read) => {
      if (read === failedRead) throw new ThemisError('THEMIS_UNAVAILABLE', 'No answer came.');
    });
    const slow = shardOf('bdf', () => nextTurn());
    const merged = new MergedCursor([failing, slow], false);
    const cursor = new PinnedCursor(merged, lastingPins(), { kind: 'iterator' });
    const keysOf = (page: StoreEntry[]) => page.map(([key]) => String(key)).join('');
    assert.is(await cursor.nextv(10).then(keysOf, codeOf), 'THEMIS_UNAVAILABLE');
    assert.is(await cursor.nextv(10).then(keysOf, codeOf), 'THEMIS_UNAVAILABLE');
    assert.is(await cursor.skip().catch(codeOf), 'THEMIS_UNAVAILABLE');
    cursor.seek(Buffer.from('c'));
    assert.is(keysOf(await cursor.nextv(10)), 'cdef');
  });
}

test.run();
