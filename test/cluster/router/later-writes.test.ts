/** Writes that a snapshot adds to a shard's version. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LaterWrites } from '../../../src/cluster/router/later-writes.js';

test('every scan gets entries of its own', async () => {
  const [key, value] = [Buffer.from('a'), Buffer.from('1')];
  const later = new LaterWrites([{ type: 'put', key, value }]);
  const empty = { nextv: async () => [], seek: () => undefined, close: async () => undefined };
  for (let scan = 0; scan < 2; scan++) {
    const entries: unknown[][] = await later.overCursor(empty, {}).nextv(10);
    assert.equal(entries, [[key, value]]);
    entries[0]?.fill(undefined);
  }
});

test.run();
