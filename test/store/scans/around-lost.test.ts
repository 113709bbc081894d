/** A cursor around lost ranges returns each sound key once, and reports all other keys. */
import assert from 'node:assert/strict';
import { test } from 'uvu';
import {
  intervalFrom,
  intervalOf,
  type KeyInterval,
  type KeyRange,
} from '../../../src/runtime/base/index.ts';
import { pagesOf, rangeDamaged, type StoreCursor } from '../../../src/storage/state/index.ts';
import { AroundLost } from '../../../src/store/scans/index.ts';
import * as fc from '../../fixtures/properties.ts';

const numbers = Array.from({ length: 30 }, (_, at) => at);
const key = (at: number) => Buffer.of(at);
const has = (interval: KeyInterval | null, at: number) => {
  return interval !== null && intervalFrom(interval, key(at), false) !== null;
};
const span = fc.tuple(fc.nat(29), fc.nat(6)).map(([first, more]) => [first, first + more] as const);

/** Fails `ahead` keys early, as a cursor that prefetches, and names only the range that it meets. */
function cursorOver(
  range: KeyRange,
  lost: (readonly [number, number])[],
  ahead: number,
): StoreCursor {
  const left = numbers.filter((at) => has(intervalOf(range), at));
  if (range.reverse) left.reverse();
  const nextv: StoreCursor['nextv'] = async (count) => {
    const read = left.slice(0, count + ahead);
    const met = lost.find(([first, last]) => read.some((at) => first <= at && at <= last));
    if (met === undefined) return left.splice(0, count).map((at) => [key(at), key(at)]);
    const bounds = { first: key(met[0]), last: key(met[1]) };
    throw rangeDamaged([{ ...bounds, hidesOlder: false, newestVersion: 0 }]);
  };
  return { nextv, seek: () => assert.fail('no seek'), close: async () => undefined };
}

test('for any lost ranges, direction, page size and seek', async () => {
  const given = [
    fc.array(span, { maxLength: 5 }),
    fc.boolean(),
    fc.nat(8),
    fc.nat(8),
    fc.nat(29),
  ] as const;
  const property = fc.property(...given, async (lost, reverse, count, ahead, target) => {
    const reported: KeyInterval[] = [];
    const cursor = new AroundLost({
      range: { reverse },
      open: (part) => cursorOver(part, lost, ahead),
      openLost: (_, interval) => {
        reported.push(interval);
        return null;
      },
    });
    cursor.seek(key(target));
    const found: unknown[] = [];
    for await (const page of pagesOf(cursor, count + 1)) found.push(...page.map(([[at]]) => at));
    const asked = reverse ? numbers.slice(0, target + 1).reverse() : numbers.slice(target);
    const isLost = (at: number) => lost.some(([first, last]) => first <= at && at <= last);
    const isReported = (at: number) => reported.some((interval) => has(interval, at));
    assert.deepEqual(
      found,
      asked.filter((at) => !isLost(at)),
    );
    assert.deepEqual(asked.filter(isReported), asked.filter(isLost));
  });
  await fc.assert(property, { numRuns: 300 });
});

test('where reads beside a lost range fail too, each key is returned or reported', async () => {
  const given = [span, fc.boolean(), fc.nat(8)] as const;
  const property = fc.property(...given, async ([first, last], reverse, count) => {
    const bounds = { first: key(first), last: key(last), hidesOlder: false, newestVersion: 0 };
    const open = (part: KeyRange): StoreCursor => {
      const cursor = cursorOver(part, [[first - 1, last + 1]], 0);
      const fail = () => Promise.reject(rangeDamaged([bounds]));
      return { ...cursor, nextv: (most) => cursor.nextv(most).catch(fail) };
    };
    const reported: KeyInterval[] = [];
    const openLost = (_: KeyRange, interval: KeyInterval) => {
      reported.push(interval);
      return null;
    };
    const found: unknown[] = [];
    const cursor = new AroundLost({ range: { reverse }, open, openLost });
    for await (const page of pagesOf(cursor, count + 1)) found.push(...page.map(([[at]]) => at));
    const unreported = numbers.filter((at) => !reported.some((interval) => has(interval, at)));
    assert.deepEqual(found, reverse ? unreported.reverse() : unreported);
    assert.ok(found.length >= (reverse ? numbers.length - last - 2 : first - 1));
  });
  await fc.assert(property, { numRuns: 300 });
});

test.run();
