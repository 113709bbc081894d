/** The latch table against a list that is searched in full. fast-check prints the seed. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, ThemisError } from '../../../src/runtime/base/index.ts';
import { type Latch, Latches } from '../../../src/store/writes/latches.ts';
import * as fc from '../../fixtures/properties.ts';

const keyOf = (number: number) => Uint8Array.of(number);
const key = fc.nat(3);
const step = fc.oneof(
  fc.record({
    mode: fc.constantFrom('read' as const, 'write' as const),
    keys: fc.array(key, { minLength: 1, maxLength: 3 }),
    isRange: fc.boolean(),
  }),
  fc.nat(9),
);

test('a write is granted when no earlier read or write of its keys is left', async () => {
  const property = fc.property(fc.array(step, { maxLength: 40, size: 'max' }), async (all) => {
    const latches = new Latches();
    let list: { readonly latch: Latch; readonly covers: number[]; isReleased: boolean }[] = [];
    for (const one of all) {
      if (typeof one === 'number') {
        const entry = list[one % list.length];
        entry?.latch.release();
        if (entry !== undefined) entry.isReleased = true;
      } else {
        const [low, high] = [Math.min(...one.keys), Math.max(...one.keys)];
        const scope = one.isRange ? { gte: keyOf(low), lte: keyOf(high) } : one.keys.map(keyOf);
        const covers = one.isRange
          ? [0, 1, 2, 3].filter((at) => at >= low && at <= high)
          : one.keys;
        list.push({ latch: latches.acquire(one.mode, scope), covers, isReleased: false });
      }
      await new Promise(setImmediate);
      const left: typeof list = [];
      for (const entry of list) {
        const conflicts = left.some(({ covers }) => covers.some((at) => entry.covers.includes(at)));
        const isGranted = entry.latch.mode === 'read' || !conflicts;
        assert.is(entry.latch.isGranted, isGranted);
        if (!entry.isReleased || !isGranted) left.push(entry);
      }
      list = left;
      assert.is(latches.writeBlockers, list.length);
    }
  });
  await fc.assert(property);
});

test('a deadline starts with the first waiter, and a refusal rejects the waiters', async () => {
  const latches = new Latches();
  let deadlines = 0;
  const watch = latches.acquire(
    'watch',
    ([first]) => first === 0,
    () => {
      deadlines++;
      return { cancel: () => void deadlines-- };
    },
  );
  assert.equal([latches.acquire('write', [keyOf(1)]).granted, deadlines], [null, 0]);
  const waiting = [0, 0].map((at) => latches.acquire('write', [keyOf(at)]));
  assert.is(deadlines, 1);
  watch.refuseWaiters(new ThemisError('THEMIS_UNAVAILABLE', 'played'));
  assert.is(deadlines, 0);
  const later = latches.acquire('write', [keyOf(0)]);
  for (const latch of waiting) {
    assert.is(await latch.granted?.catch(codeOf), 'THEMIS_UNAVAILABLE');
    latch.release();
  }
  assert.equal([later.isGranted, deadlines], [false, 1]);
  watch.release();
  await later.granted;
});

test.run();
