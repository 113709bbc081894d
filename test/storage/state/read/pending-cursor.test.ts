/** A cursor over a state and its unapplied writes shows what the state would after applying them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { KeyRange } from '../../../../src/runtime/base/index.js';
import { seededRandom } from '../../../../src/runtime/io/index.js';
import {
  operationKinds,
  type StoreCursor,
  type StoreEntry,
  writeOperation,
} from '../../../../src/storage/state/index.js';
import { PendingCursor } from '../../../../src/storage/state/read/pending-cursor.js';
import { ListCursor } from '../../../../src/store/scans/index.js';

const random = seededRandom(1).stream('keys');
const anyKey = () => Buffer.of(random.below(20));

function cursorOf(values: ReadonlyMap<number, string>, range: KeyRange): StoreCursor {
  const entries = [...values]
    .sort(([a], [b]) => (range.reverse === true ? b - a : a - b))
    .filter(([key]) => key >= (range.gte?.[0] ?? 0) && key < (range.lt?.[0] ?? 20))
    .map(([key, value]): StoreEntry => [Buffer.of(key), Buffer.from(value)]);
  return new ListCursor(entries, range);
}

async function read(cursor: StoreCursor, count: number): Promise<string[]> {
  const found: string[] = [];
  while (found.length < count) {
    const page = await cursor.nextv(Math.min(count - found.length, 1 + random.below(4)));
    if (page.length === 0) break;
    found.push(...page.map(([key, value]) => `${key[0]}: ${value}`));
  }
  return found;
}

test('in both directions, within bounds and after seeks, while the ring is reused', async () => {
  for (let round = 0; round < 500; round++) {
    const values = new Map<number, string>();
    for (let i = random.below(20); i > 0; i--) values.set(random.below(20), 'applied');
    const range = { ...(round % 3 > 0 && { gte: anyKey(), lt: anyKey() }), reverse: round % 2 > 0 };
    const applied = cursorOf(values, range);
    const memory = new Uint8Array(1024);
    const offsets: number[] = [];
    for (let i = random.below(20), at = 0; i > 0; i--) {
      const key = random.below(20);
      const value = random.below(2) === 0 ? '' : `pending ${i}`;
      const kind = value === '' ? operationKinds.delete : operationKinds.put;
      if (value === '') values.delete(key);
      else values.set(key, value);
      offsets.push(at);
      at = writeOperation(memory, at, kind, Buffer.of(key), Buffer.from(value));
    }
    const cursor = new PendingCursor({ applied, range, memory, offsets, hasExpired: () => false });
    memory.fill(0);
    const model = cursorOf(values, range);
    for (const count of [3, 30, 2]) {
      assert.equal(await read(cursor, count), await read(model, count), `round ${round}`);
      const target = anyKey();
      cursor.seek(target);
      model.seek(target);
    }
  }
});

test.run();
