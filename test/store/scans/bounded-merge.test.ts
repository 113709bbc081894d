/** Scans of several shards within the memory that a node has for them. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { KeyRange } from '../../../src/runtime/base/index.ts';
import { KiB, MiB } from '../../../src/runtime/base/index.ts';
import type { StoreCursor, StoreEntry } from '../../../src/storage/state/index.ts';
import { BoundedMerge, ScanMemory } from '../../../src/store/scans/index.ts';
import * as fc from '../../fixtures/properties.ts';

const value = Buffer.alloc(200 * KiB);
const keys = Array.from({ length: 12 }, (_, at) => 2 * at);

/** A cursor over one-byte keys; `open` counts those that are not closed. */
function cursorOver(own: number[], { reverse }: KeyRange, open = { count: 0 }): StoreCursor {
  const ordered = reverse === true ? own.toReversed() : own;
  let left = [...ordered];
  open.count++;
  return {
    nextv: async (count) => left.splice(0, count).map((key): StoreEntry => [Buffer.of(key), value]),
    seek: ([target = 0]) => {
      left = ordered.filter((key) => (reverse === true ? key <= target : key >= target));
    },
    close: async () => void open.count--,
  };
}

function scanOf(range: KeyRange, open: { count: number }, memory: ScanMemory): StoreCursor {
  const shards = [0, 1, 2].map((shard) => keys.filter((key) => key % 3 === shard));
  const cursors = shards.map((own) => cursorOver(own, range, open));
  return new BoundedMerge(cursors, range.reverse === true, memory);
}

test('a scan returns the same entries, whether or not it may keep its buffers', async () => {
  const step = fc.record({
    count: fc.integer({ min: 1, max: 4 }),
    seek: fc.option(fc.nat(25), { freq: 2 }),
  });
  const property = fc.property(
    fc.array(step),
    fc.boolean(),
    fc.constantFrom(0, 64 * MiB),
    async (steps, reverse, bytesMax) => {
      const [open, memory] = [{ count: 0 }, new ScanMemory(bytesMax)];
      const cursor = scanOf({ reverse }, open, memory);
      const model = cursorOver(keys, { reverse });
      for (const { count, seek } of steps) {
        if (seek !== null) for (const one of [cursor, model]) one.seek(Buffer.of(seek));
        const page = (await cursor.nextv(count)).map(([key]) => key);
        const expected = (await model.nextv(Math.max(1, page.length))).map(([key]) => key);
        assert.equal(page, expected);
        assert.ok(page.length <= count);
      }
      await cursor.close();
      assert.equal([open.count, memory.bytes], [0, 0]);
    },
  );
  await fc.assert(property);
});

test('open scans keep no more buffers than the budget allows', async () => {
  const [open, memory] = [{ count: 0 }, new ScanMemory(16 * MiB)];
  const scans = Array.from({ length: 50 }, () => scanOf({}, open, memory));
  for (const scan of scans) await scan.nextv(1);
  assert.ok(memory.bytes > 0 && memory.bytes <= 8 * MiB, `${memory.bytes} bytes`);
});

test.run();
