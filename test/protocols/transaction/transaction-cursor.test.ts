/** The reads that a transaction's cursor makes of the store. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { TransactionCursor } from '../../../src/protocols/transaction/transaction-cursor.ts';
import { WriteSet } from '../../../src/protocols/transaction/write-set.ts';
import type { StoreEntry } from '../../../src/storage/state/index.ts';

test('keys that the transaction has deleted are passed in few reads', async () => {
  const keys = Array.from({ length: 3_000 }, (_, at) => Buffer.from(`${at}`.padStart(4, '0')));
  const stored = keys.map((key): StoreEntry => [key, key]);
  let reads = 0;
  const nextv = async (count: number) => {
    reads++;
    return stored.splice(0, count);
  };
  const writes = new WriteSet();
  for (const key of keys.slice(0, 1_000)) writes.add({ type: 'del', key });
  const nothing = () => undefined;
  const cursor = new TransactionCursor({
    ...{ checkOpen: nothing, track: nothing, check: nothing, closed: nothing },
    open: async () => ({ nextv, seek: nothing, close: async () => undefined }),
    range: {},
    start: { name: null, passed: nothing },
    finished: nothing,
    own: writes.cursor({}),
  });
  assert.equal(
    (await cursor.nextv(1)).map(([key]) => `${key}`),
    ['1000'],
  );
  assert.equal([reads, stored.length], [11, 3_000 - 1_024]);
});

test.run();
