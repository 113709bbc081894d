/** Invariants of scans that are too costly to assert for each entry, checked against a model. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  isInRange,
  isInSpans,
  joined,
  type KeySpan,
  keyOf,
  nameOf,
} from '../../../src/protocols/transaction/common/key-span.ts';
import { MergedCursor } from '../../../src/protocols/transaction/merged-cursor.ts';
import { ScanStarts } from '../../../src/protocols/transaction/scan-starts.ts';
import { TransactionCursor } from '../../../src/protocols/transaction/transaction-cursor.ts';
import { WriteSet } from '../../../src/protocols/transaction/write-set.ts';
import type { KeyRange } from '../../../src/runtime/base/index.ts';
import type { StoreCursor, StoreEntry } from '../../../src/storage/state/index.ts';
import * as fc from '../../fixtures/properties.ts';

const allNames = [...'abcdefgh'];
const bound = fc.constantFrom('b', 'g').map(keyOf);
const ranges: fc.Arbitrary<KeyRange> = fc.record(
  { gte: bound, gt: bound, lte: bound, lt: bound, reverse: fc.boolean() },
  { requiredKeys: [] },
);
const counts = fc.integer({ min: 1, max: 4 });
const nothing = () => undefined;

/** The names in a range, in its direction. */
function namesIn(names: Iterable<string>, range: KeyRange): string[] {
  const sorted = [...names].filter((name) => isInRange(name, range)).sort();
  return range.reverse === true ? sorted.reverse() : sorted;
}

function cursorOver(names: readonly string[], range: KeyRange, pageMax: number): StoreCursor {
  let rest = namesIn(names, range);
  return {
    nextv: async (count) =>
      rest.splice(0, Math.min(count, pageMax)).map((name): StoreEntry => [keyOf(name), keyOf('')]),
    seek: (target) => {
      const from = nameOf(target);
      rest = namesIn(names, range).filter((name) => (range.reverse ? name <= from : name >= from));
      if (!isInRange(from, range)) rest = [];
    },
    close: async () => undefined,
  };
}

async function nextNames(cursor: StoreCursor, count: number): Promise<string[]> {
  return (await cursor.nextv(count)).map(([key]) => nameOf(key));
}

test('a merge keeps the order, however unevenly the shards fill their pages', async () => {
  const shards = fc.array(fc.nat(2), { minLength: allNames.length, maxLength: allNames.length });
  const pages = fc.tuple(counts, counts, counts);
  const property = fc.property(shards, pages, ranges, counts, async (of, max, range, count) => {
    const cursors = max.map((pageMax, shard) => {
      const own = allNames.filter((_, at) => of[at] === shard);
      return cursorOver(own, range, pageMax);
    });
    const merged = new MergedCursor(cursors, range.reverse === true);
    const expected = namesIn(allNames, range);
    while (expected.length > 0) {
      assert.equal(await nextNames(merged, count), expected.splice(0, count));
    }
    assert.equal(await nextNames(merged, count), []);
  });
  await fc.assert(property, { numRuns: 200 });
});

test('a scan that skips deleted keys misses no entry, and tracks each key', async () => {
  const writes = fc.array(fc.tuple(fc.constantFrom(...allNames), fc.boolean()), { maxLength: 3 });
  const steps = fc.array(fc.tuple(writes, fc.nat(1), counts), { maxLength: 12, size: 'max' });
  const given = fc.tuple(fc.subarray(allNames), ranges, ranges, steps);
  const property = fc.property(given, async ([stored, first, second, all]) => {
    const [set, starts, model] = [new WriteSet(), new ScanStarts(), new Set(stored)];
    const spans: KeySpan[] = [];
    const write = ([name, isPut]: [string, boolean]): void => {
      const key = keyOf(name);
      set.add(isPut ? { type: 'put', key, value: key } : { type: 'del', key });
      if (isPut) starts.put(name);
      model[isPut ? 'add' : 'delete'](name);
    };
    for (const [written, which, count] of all) {
      const range = which === 0 ? first : second;
      const cursor = new TransactionCursor({
        ...{ checkOpen: nothing, check: nothing, finished: nothing, closed: nothing },
        open: async () => cursorOver(stored, range, 2),
        range,
        own: set.cursor(range),
        start: starts.of(range),
        track: (span) => void spans.push(span),
      });
      const expected = namesIn(model, range).slice(0, count);
      // The cursor does not see these writes, and the next cursor must.
      written.forEach(write);
      assert.equal(await nextNames(cursor, count), expected);
      const inRange = namesIn(allNames, range);
      const last = expected[count - 1];
      const passed = last === undefined ? inRange : inRange.slice(0, inRange.indexOf(last) + 1);
      for (const name of passed) assert.ok(isInSpans(name, joined(spans)), `${name} is tracked`);
    }
  });
  await fc.assert(property, { numRuns: 500 });
});

test.run();
