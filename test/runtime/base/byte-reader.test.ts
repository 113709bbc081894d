/** The reader returns valid fields, refuses all others and never passes its end. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ByteReader, tryRead } from '../../../src/runtime/base/index.ts';
import { hasCode } from '../../fixtures/failures.ts';
import * as fc from '../../fixtures/properties.ts';

const isRefused = hasCode('THEMIS_MESSAGE_INVALID');

function encode(value: number): number[] {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  return [...bytes, rest];
}

test('numbers and bytes come back in order', async () => {
  await fc.assert(
    fc.property(fc.array(fc.maxSafeNat()), fc.uint8Array(), (numbers, tail) => {
      const reader = new ByteReader('It', Uint8Array.from([...numbers.flatMap(encode), ...tail]));
      assert.equal(
        numbers.map(() => reader.varint()),
        numbers,
      );
      assert.equal(reader.take(tail.length), tail);
      reader.done();
    }),
  );
});

test('a varint that is cut off, too large or padded is refused', () => {
  const cases = [
    [],
    [128],
    [255, 255],
    Array(11).fill(255),
    encode(2 ** 53),
    [129, 0],
    [128, 128, 0],
  ];
  for (const bytes of cases) {
    assert.is(
      tryRead(Uint8Array.from(bytes), (reader) => reader.varint()),
      undefined,
      `${bytes}`,
    );
  }
});

test('tryRead passes other errors on', () => {
  assert.throws(() => tryRead(new Uint8Array(0), () => JSON.parse('')), /JSON/);
});

test('a reader never leaves its bytes', () => {
  const bytes = new Uint8Array(16);
  for (const take of [
    (reader: ByteReader) => reader.u8(),
    (reader: ByteReader) => reader.u16(),
    (reader: ByteReader) => reader.u32(),
    (reader: ByteReader) => reader.u64(),
    (reader: ByteReader) => reader.blob(),
    (reader: ByteReader) => reader.json(),
    (reader: ByteReader) => reader.take(1),
    (reader: ByteReader) => reader.matches(new Uint8Array(1)),
    (reader: ByteReader) => reader.zeros(1),
    (reader: ByteReader) => reader.skipTo(9),
    (reader: ByteReader) => reader.skipTo(7),
  ]) {
    assert.throws(() => take(new ByteReader('It', bytes, 8, 8)), isRefused);
  }
  const reader = new ByteReader('It', bytes, 0, 99);
  assert.throws(() => reader.done(), isRefused);
  reader.take(16);
  reader.done();
});

test('numbers beyond 2^53, other flags and padding are refused', () => {
  const ones = new Uint8Array(8).fill(255);
  assert.throws(() => new ByteReader('It', ones, 0, 8).u64(), isRefused);
  const exact = new Uint8Array([0, 0, 0, 0, 0, 0, 0x20, 0]);
  assert.throws(() => new ByteReader('It', exact, 0, 8).u64(), isRefused);
  assert.throws(() => new ByteReader('It', new Uint8Array([2]), 0, 1).flag(), isRefused);
  assert.throws(() => new ByteReader('It', new Uint8Array([0, 1]), 0, 2).zeros(2), isRefused);
});

test('errors name what was read', () => {
  const reader = new ByteReader('A letter', new Uint8Array(0), 0, 0);
  assert.throws(() => reader.refuse('no stamp'), /^.*A letter was refused: no stamp\.$/);
});

test.run();
