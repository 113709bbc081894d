/** The page decoder gives the value of cbor-x, or none. */
import { deepStrictEqual } from 'node:assert';
import { inspect } from 'node:util';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { cborEncoding, PageDecoder, unusual } from '../../../src/modules/common/index.ts';
import * as fc from '../../fixtures/properties.ts';

/** Decodes the values as one page. Returns how many of them the decoder has answered. */
function compare(values: readonly Buffer[]): number {
  const page = Buffer.concat(values);
  const decoder = new PageDecoder(page);
  decoder.beginPage(page.length);
  let at = 0;
  let answered = 0;
  for (const bytes of values) {
    const value = decoder.decode(at, at + bytes.length);
    at += bytes.length;
    if (value === unusual) continue;
    // As text, since two invalid dates are not deeply equal, and the order of fields counts.
    deepStrictEqual(shown(value), shown(cborEncoding.decode(Buffer.from(bytes))));
    answered++;
  }
  return answered;
}

const shown = (value: unknown) =>
  inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null });

/** The encoder refuses the name `__proto__`, so that replaces this one in the bytes. */
const standIn = '__PROTO__';
const names = fc.constantFrom(
  'id',
  'a1b2c',
  'a2b2c',
  'a1b3c',
  '7',
  'constructor',
  'größe',
  'n'.repeat(70),
);
const usual = [
  fc.constantFrom(
    null,
    undefined,
    true,
    false,
    23,
    24,
    255,
    256,
    65_535,
    65_536,
    2 ** 32 - 1,
    -(2 ** 31),
  ),
  fc.integer(),
  fc.double({ min: -(2 ** 31) }),
  fc.date({ min: new Date(0), max: new Date(2 ** 42), noInvalidDate: true }),
  fc.string(),
  fc.tuple(fc.constantFrom('x', 'é', '😀'), fc.nat(700)).map(([unit, times]) => unit.repeat(times)),
];

function encoded(value: unknown): Buffer {
  const text = cborEncoding.encode(value).toString('latin1');
  return Buffer.from(text.replaceAll(standIn, '__proto__'), 'latin1');
}

test('it answers all records of JSON and dates, whatever their shapes', async () => {
  const record = fc.object({ key: names, values: usual, maxDepth: 2, maxKeys: 4 }).map(encoded);
  await fc.assert(fc.property(fc.array(record), (page) => compare(page) === page.length));
});

test('it never differs for other values, __proto__, cut input or changed bytes', async () => {
  const key = fc.oneof(names, fc.constantFrom(standIn, ''));
  const others = fc.constantFrom(
    '\ufeffmark',
    '\ufffd',
    7n,
    2n ** 70n,
    -(2 ** 32),
    Buffer.of(1),
    new Set([1]),
    new Map([[1, 2]]),
  );
  const value = fc
    .anything({ key, values: [...usual, others], maxDepth: 2, maxKeys: 3 })
    .map(encoded);
  const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 8 });
  let answered = 0;
  const property = fc.property(value, changes, (bytes, all) => {
    assert.is(compare(all.map(([at]) => bytes.subarray(0, at % bytes.length))), 0);
    const changed = all.map(([at, byte]) =>
      Buffer.from(bytes).fill(byte, at % bytes.length, (at % bytes.length) + 1),
    );
    answered += compare([bytes, ...changed]);
  });
  await fc.assert(property, { numRuns: 1_000 });
  assert.ok(answered > 500, `${answered} values`);
});

test('it leaves a prototype, a deep nest and a wild length to cbor-x', () => {
  const nest = Buffer.concat([Buffer.alloc(60_000, 0x81), Buffer.of(0)]);
  assert.is(
    compare([encoded({ [standIn]: { isAdmin: true } }), nest, Buffer.from('9affffffff00', 'hex')]),
    0,
  );
});

test.run();
