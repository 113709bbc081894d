/** Rounding, against its definition. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { alignUp } from '../../../src/runtime/base/index.ts';
import * as fc from '../../fixtures/properties.ts';

test('rounding up gives the least multiple that is not below, also above 2^32', async () => {
  const step = fc.nat(20).map((power) => 2 ** power);
  await fc.assert(
    fc.property(fc.nat({ max: 2 ** 31 - 1 }), fc.nat(1000), step, (low, high, by) => {
      const value = high * 2 ** 32 + low;
      const rounded = alignUp(value, by);
      assert.is(rounded % by, 0);
      assert.ok(rounded >= value && rounded - value < by);
    }),
  );
});

test.run();
