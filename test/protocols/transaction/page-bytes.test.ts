/** Cursors that merge others hold few long values at a time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MergedCursor } from '../../../src/protocols/transaction/index.ts';
import { TransactionCursor } from '../../../src/protocols/transaction/transaction-cursor.ts';
import { WriteSet } from '../../../src/protocols/transaction/write-set.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { pagesOf, type StoreCursor, type StoreEntry } from '../../../src/storage/state/index.ts';
import { ListCursor } from '../../../src/store/scans/store-cursor.ts';

const value = Buffer.alloc(limits.mergedPageBytes / 2);
const listOf = (keys: string): StoreCursor => {
  return new ListCursor(
    Array.from(keys, (key): StoreEntry => [Buffer.from(key), value]),
    {},
  );
};
const ignore = (): void => undefined;
const cursors: Readonly<Record<string, () => StoreCursor>> = {
  shards: () => new MergedCursor([listOf('ace'), listOf('bd')], false),
  'a transaction': () => {
    const open = async () => listOf('abcde');
    const calls = {
      checkOpen: ignore,
      track: ignore,
      check: ignore,
      closed: ignore,
      finished: ignore,
      start: { name: null, passed: ignore },
    };
    return new TransactionCursor({ ...calls, open, range: {}, own: new WriteSet().cursor({}) });
  },
};

for (const [name, open] of Object.entries(cursors)) {
  test(`a page of ${name} ends at its size`, async () => {
    const pages: string[] = [];
    for await (const page of pagesOf(open(), 1000)) pages.push(page.map(([key]) => key).join(''));
    assert.equal(pages, ['ab', 'cd', 'e']);
  });
}

test.run();
