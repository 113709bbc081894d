/** Cursors over the writes of a transaction, against a sorted copy made at their creation. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { isInRange, keyOf } from '../../../src/protocols/transaction/common/key-span.ts';
import { SortedWrites } from '../../../src/protocols/transaction/sorted-writes.ts';
import { WriteSet } from '../../../src/protocols/transaction/write-set.ts';
import type { KeyRange } from '../../../src/runtime/base/index.ts';
import * as fc from '../../fixtures/properties.ts';

const names = fc.string({ unit: fc.constantFrom('a', 'b', 'c', '\xff'), maxLength: 3 });
const bound = names.map(keyOf);
const ranges: fc.Arbitrary<KeyRange> = fc.record(
  { gte: bound, gt: bound, lte: bound, lt: bound, reverse: fc.boolean() },
  { requiredKeys: [] },
);
const steps = fc.record({
  writes: fc.array(fc.tuple(names, fc.option(fc.string())), { maxLength: 12 }),
  range: ranges,
  target: names,
});

test('a cursor has the last write of each key as of its creation, also after a seek', async () => {
  const property = fc.property(fc.array(steps, { maxLength: 40, size: 'max' }), (all) => {
    const [set, model] = [new WriteSet(), new Map<string, string | null>()];
    const opened = all.map(({ writes, range, target }) => {
      for (const [name, text] of writes) {
        const key = keyOf(name);
        set.add(text === null ? { type: 'del', key } : { type: 'put', key, value: keyOf(text) });
        model.set(name, text);
      }
      const expected = [...model].filter(([name]) => isInRange(name, range));
      expected.sort(([a], [b]) => (a < b === (range.reverse === true) ? 1 : -1));
      return { cursor: set.cursor(range), expected, range, target };
    });
    for (const { cursor, expected, range, target } of opened) {
      const rest = (): unknown[] => {
        const found: unknown[] = [];
        for (; cursor.current !== undefined; cursor.next()) {
          const { name, value } = cursor.current;
          found.push([name, value && Buffer.from(value).toString('latin1')]);
        }
        return found;
      };
      assert.equal(rest(), expected);
      cursor.seek(target);
      const sought = expected.filter(([name]) => (range.reverse ? name <= target : name >= target));
      assert.equal(rest(), isInRange(target, range) ? sought : []);
    }
  });
  await fc.assert(property, { numRuns: 200 });
});

test('a write and a short scan look at few of the earlier writes', () => {
  let looks = 0;
  const entryOf = (number: number) => ({
    get name() {
      looks++;
      return `${number}`.padStart(5, '0');
    },
    value: null,
  });
  const writes = new SortedWrites();
  writes.add(Array.from({ length: 20_000 }, (_, at) => entryOf(at)));
  looks = 0;
  for (let at = 0; at < 1_000; at++) {
    const entry = entryOf((at * 7_919) % 20_000);
    writes.add([entry]);
    assert.is(writes.cursor({ gte: keyOf(entry.name) }).current, entry);
  }
  assert.ok(looks < 200 * 1_000, `${looks} looks`);
});

test('a later cursor shares the entries that an earlier one has sorted', () => {
  const set = new WriteSet();
  set.add({ type: 'del', key: keyOf('a') });
  const { current } = set.cursor({});
  set.add({ type: 'del', key: keyOf('b') });
  assert.is(current?.name, 'a');
  assert.is(set.cursor({}).current, current);
});

test.run();
