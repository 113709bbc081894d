/** Pages of a scan as callers get them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { entries } from '../../../../src/network/session/calls/codecs.ts';
import { ServedCursor } from '../../../../src/network/session/server/served-cursor.ts';
import { bodyReader } from '../../../../src/runtime/codec/index.ts';
import type { StoreCursor, StoreEntry } from '../../../../src/storage/state/index.ts';
import { PinnedCursor } from '../../../../src/store/scans/pinned-cursor.ts';
import { lastingPins } from '../../../api/database/lasting-pins.ts';

test('a page is full although the state returns a few entries at a time', async () => {
  let next = 0;
  const cursor: StoreCursor = {
    nextv: async (count) => {
      const found = Math.min(count, 3, 10 - next);
      return Array.from({ length: found }, (): StoreEntry => {
        const key = Buffer.from(`${next++}`);
        return [key, key];
      });
    },
    seek: (target) => {
      next = Number(target);
    },
    close: async () => undefined,
  };
  const served = new ServedCursor(
    new PinnedCursor(cursor, lastingPins(), { kind: 'iterator' }),
    {},
    (read) => read(),
  );
  const keysOf = async (count: number, target: string | null = null): Promise<string> => {
    const page = await served.next(count, target === null ? null : Buffer.from(target));
    if (page === undefined) return '';
    const read = entries.read(bodyReader(Buffer.from(page)));
    return read.map(([key]) => key.toString()).join('');
  };
  assert.is(await keysOf(7), '0123456');
  assert.is(await keysOf(7), '789');
  assert.is(await keysOf(7), '');
  assert.is(await keysOf(4, '5'), '5678');
});

test.run();
