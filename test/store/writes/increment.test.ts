/** The digits of a counter, against their grammar. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { counterValue } from '../../../src/store/writes/increment.ts';
import * as fc from '../../fixtures/properties.ts';

function expectedOf(text: string): unknown {
  if (text.length > 22 || !/^(?:0|-?[1-9]\d*)$/.test(text)) return 'not-integer';
  return Number.isSafeInteger(Number(text)) ? Number(text) : 'overflow';
}

test('a counter is a safe integer as String writes it', async () => {
  const nearLimit = fc.bigInt(2n ** 53n - 20n, 2n ** 53n + 20n);
  const texts = fc.oneof(
    fc.string({ unit: fc.constantFrom(...'--00019/:+. e'), maxLength: 4 }),
    fc.bigInt(-(10n ** 23n), 10n ** 23n).map(String),
    fc.maxSafeInteger().map(String),
    nearLimit.map(String),
    nearLimit.map((one) => String(-one)),
  );
  const property = fc.property(texts, (text) => {
    assert.is(counterValue(Buffer.from(text)), expectedOf(text));
  });
  await fc.assert(property, { numRuns: 5_000 });
});

test.run();
