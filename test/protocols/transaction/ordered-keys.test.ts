/** Which keys and ranges belong to a sublevel whose name is in braces. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { slotOf } from '../../../src/protocols/metadata/index.ts';
import { slotOfRange } from '../../../src/protocols/metadata/key-shards.ts';
import { orderKeyOf } from '../../../src/protocols/transaction/common/ordered-keys.ts';
import { isInOrderedSublevel, keyOf } from '../../../src/protocols/transaction/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import * as fc from '../../fixtures/properties.ts';

const { kernel } = loadKernel();

test('only the first braces of a key count, and only as the whole name of a sublevel', () => {
  const orderKeys = {
    '!{a}!': '!{a}"',
    '!{a}!!{b}!k': '!{a}"',
    '!p!!{a}!k\n\xff': '!p!!{a}"',
    '!{a}': null,
    '{a}!k': null,
    '!x{a}!k': null,
    '!{a}x!k': null,
    '!{}!k': null,
    '!x{p}!!{a}!k': null,
    'user:{7}:name': null,
  };
  for (const [name, orderKey] of Object.entries(orderKeys)) {
    assert.is(orderKeyOf(name), orderKey, name);
  }
});

test('an ordered range has one slot, and its keys have one order key', async () => {
  const tail = fc.string({ unit: fc.constantFrom('!', '"', '{', '}', 'a'), maxLength: 3 });
  const head = fc.constantFrom('', '!{a}!', '!{a}!', '!{a}"', '!{a', '!{}!');
  const name = fc.tuple(head, tail).map((parts) => parts.join(''));
  const holds = fc.property(name, name, name, fc.boolean(), (low, high, key, isOpen) => {
    const range = { gte: keyOf(low), [isOpen ? 'lt' : 'lte']: keyOf(high) };
    const isInside = low <= key && (isOpen ? key < high : key <= high);
    if (!isInside || !isInOrderedSublevel(range)) return;
    assert.is(orderKeyOf(key), orderKeyOf(low));
    assert.is(slotOf(keyOf(key), kernel), slotOfRange(range, kernel));
  });
  await fc.assert(holds, { numRuns: 5_000 });
  assert.ok(isInOrderedSublevel({ gte: keyOf('!{a}!'), lt: keyOf('!{a}"') }));
  assert.not(isInOrderedSublevel({ gte: keyOf('!{a}!') }));
});

test.run();
