/** The index of spans agrees with a list of them. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { SpanIndex } from '../../../src/store/watch/index.ts';
import * as fc from '../../fixtures/properties.ts';

const name = fc.string({ unit: fc.constantFrom('\u0000', 'a', 'b', '\u00ff'), maxLength: 3 });
const spans = fc.array(fc.record({ low: name, high: fc.option(name), isRemoved: fc.boolean() }), {
  size: 'medium',
});

test('it finds exactly the spans that contain a name, also after removals', async () => {
  const property = fc.property(spans, fc.array(name), (all, names) => {
    const index = new SpanIndex<number>();
    const removals = all.map((span, at) => index.add(span, at));
    for (const [at, { isRemoved }] of all.entries()) if (isRemoved) removals[at]?.();
    for (const name of names) {
      const expected = all.flatMap(({ low, high, isRemoved }, at) => {
        return !isRemoved && low <= name && (high === null || name <= high) ? [at] : [];
      });
      const found: number[] = [];
      index.find(name, (at) => found.push(at));
      assert.equal(
        found.sort((a, b) => a - b),
        expected,
      );
      assert.is(index.has(name), expected.length > 0);
    }
  });
  await fc.assert(property);
});

test.run();
