/** The values of modules as bytes, and the times of schedules. */
import { deepStrictEqual } from 'node:assert';
import { runInNewContext } from 'node:vm';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { cborEncoding } from '../../src/modules/common/index.ts';
import { nextDueMs } from '../../src/modules/queue/schedule.ts';
import { fromTagged, toTagged } from '../../src/runtime/base/index.ts';
import * as fc from '../fixtures/properties.ts';

const { encode, decode } = cborEncoding;

const strings = fc.tuple(
  fc.constantFrom('', '\ufeff'),
  fc.string({ unit: 'binary', maxLength: 90, size: 'max' }),
);
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.constantFrom(undefined, null, true),
    fc.oneof(fc.double(), fc.maxSafeInteger(), fc.integer()).map((number) => number + 0),
    fc.bigInt(),
    strings.map((parts) => parts.join('')),
    fc.date({ min: new Date(-(2 ** 50)), max: new Date(2 ** 50), noInvalidDate: true }),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    fc.array(tie('value')),
    fc.array(tie('value')).map((members) => new Set(members)),
    fc.array(fc.tuple(tie('value'), tie('value'))).map((entries) => new Map(entries)),
    fc.dictionary(fc.constantFrom('a', '$date', '$$', 'constructor', 'toJSON', '7'), tie('value'), {
      noNullPrototype: true,
    }),
  ),
}));

test('a value comes back from CBOR and from tagged JSON', async () => {
  const property = fc.property(value, (given) => {
    deepStrictEqual(decode(encode(given)), given);
    deepStrictEqual(fromTagged(JSON.parse(JSON.stringify(toTagged(given)))), given);
  });
  await fc.assert(property, { numRuns: 500 });
});

test('values of any realm have the bytes of RFC 8949', () => {
  const source =
    '[{ a: 1 }, new Date(1363896240000), new Uint8Array([1]), new Set([2n ** 64n]), new Map([[1, 2]])]';
  const hex = [
    '85',
    'a1616101',
    'c11a514b67b0',
    '4101',
    'd9010281c249010000000000000000',
    'd90103a10102',
  ];
  assert.is(encode(runInNewContext(source)).toString('hex'), hex.join(''));
});

test('a cron schedule follows its zone, and runs once when the clock changes', () => {
  const runs = (cron: string, from: string): string[] => {
    let ms = Date.parse(from);
    return [0, 1, 2].map(() => {
      ms = Number(nextDueMs({ cron, timeZone: 'Europe/Berlin' }, ms));
      return new Date(ms).toISOString().slice(5, 16);
    });
  };
  assert.equal(runs('30 2 * * *', '2030-03-30T00:00Z'), [
    '03-30T01:30',
    '03-31T01:00',
    '04-01T00:30',
  ]);
  assert.equal(
    runs('30 2 * * *', '2030-10-26T00:00Z').map((time) => time.slice(0, 5)),
    ['10-26', '10-27', '10-28'],
  );
  assert.equal(runs('30 2,14 * * *', '2030-03-31T00:00Z'), [
    '03-31T01:00',
    '03-31T12:30',
    '04-01T00:30',
  ]);
  assert.equal(runs('30 2,14 * * *', '2030-10-27T00:00Z'), [
    '10-27T00:30',
    '10-27T13:30',
    '10-28T01:30',
  ]);
  assert.is(nextDueMs({ cron: '0 3 * * *', timeZone: '+02:30' }, 0), 30 * 60_000);
  const repeatedHour = runs('*/20 * * * *', '2030-10-27T01:10Z');
  assert.ok(repeatedHour.every((time, at) => time > (repeatedHour[at - 1] ?? '10-27T01:10')));
});

test.run();
