/** Open calls behave like a map in the order of the calls. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { OpenCalls } from '../../../src/network/frames/caller.ts';
import * as fc from '../../fixtures/properties.ts';

test('calls are found and listed, however long some stay and wherever numbers wrap', async () => {
  const steps = fc.array(fc.tuple(fc.nat(200), fc.nat(200), fc.nat(9)), { maxLength: 12 });
  await fc.assert(
    fc.property(steps, fc.constantFrom(0, 2 ** 32 - 300), (rounds, first) => {
      const calls = new OpenCalls<{ number: number }>();
      const model = new Set<number>();
      let newest: number = first;
      for (const [added, taken, staying] of rounds) {
        for (let i = 0; i < added; i++) {
          newest = (newest + 1) >>> 0;
          calls.add({ number: newest });
          model.add(newest);
        }
        for (const number of [...model].slice(staying, staying + taken)) {
          assert.equal([calls.take(number), calls.take(number)], [{ number }, undefined]);
          model.delete(number);
        }
        assert.is(calls.size, model.size);
        assert.equal(
          calls.all(newest).map(({ number }) => number),
          [...model],
        );
      }
    }),
    { numRuns: 30 },
  );
});

test.run();
