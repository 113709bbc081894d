/** The binary search agrees with a linear one, also beyond 32 bits. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { lowerBound } from '../../../src/runtime/base/index.ts';
import * as fc from '../../fixtures/properties.ts';

test('it finds the first index that is not before the target, within the range', async () => {
  await fc.assert(
    fc.property(fc.maxSafeNat(), fc.maxSafeNat(), fc.maxSafeNat(), (a, b, target) => {
      const [from, to] = [Math.min(a, b), Math.max(a, b)];
      const found = lowerBound(from, to, (at) => at < target);
      assert.is(found, Math.min(to, Math.max(from, target)));
    }),
  );
});

test.run();
