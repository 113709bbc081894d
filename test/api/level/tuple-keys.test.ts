/** Tuples sort as their elements do, and survive their text for people. */
import { deepStrictEqual } from 'node:assert';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  decodeTuple,
  encodeTuple,
  parseTupleKey,
  tupleKeyText,
} from '../../../src/api/level/index.ts';
import * as fc from '../../fixtures/properties.ts';

const bigints = fc.oneof(fc.bigInt(), fc.bigInt(-300n, 300n), fc.bigInt(-(2n ** 73n), 2n ** 73n));
const dates = fc.date({ noInvalidDate: true });
const numbers = fc.double({ noNaN: true }).map((number) => number + 0);
const bytes = fc.uint8Array().map((array) => Buffer.from(array));
const strings = fc.oneof(fc.string(), fc.string({ unit: 'binary', maxLength: 2_000, size: 'max' }));
const tuples = fc.array(fc.oneof(bigints, dates, numbers, bytes, strings, fc.boolean()));

test('a tuple comes back from its bytes and from its text', async () => {
  const property = fc.property(tuples, fc.constantFrom('', '!a!', '!a!!b!'), (tuple, sublevels) => {
    deepStrictEqual(decodeTuple(encodeTuple(tuple)), [...tuple]);
    const key = encodeTuple(tuple, Buffer.from(sublevels));
    const text = tupleKeyText(key);
    if (text === null) assert.not.match(key.toString(), /[\0\ufffd]/);
    else deepStrictEqual(parseTupleKey(text), key);
  });
  await fc.assert(property, { numRuns: 300 });
});

test('bigints, dates and numbers sort by their values', async () => {
  for (const values of [bigints, dates, numbers] as fc.Arbitrary<bigint | Date | number>[]) {
    const property = fc.property(values, values, (a, b) => {
      assert.is(encodeTuple([a, 1]).compare(encodeTuple([b, 1])), a < b ? -1 : a > b ? 1 : 0);
    });
    await fc.assert(property, { numRuns: 500 });
  }
});

test("bigints have the bytes of FoundationDB's integers", () => {
  const hex = [0n, 1n, -1n, 256n, -(2n ** 64n)].map((one) => encodeTuple([one]).toString('hex'));
  assert.equal(hex, ['14', '1501', '13fe', '160100', `0bf6fe${'ff'.repeat(8)}`]);
});

test.run();
