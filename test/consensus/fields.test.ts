/** Fields are written little-endian and read back. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ByteReader } from '../../src/base/index.js';
import { FieldWriter } from '../../src/consensus/fields.js';

test('every width is written little-endian and read back', () => {
  const bytes = new Uint8Array(24).fill(0xee);
  const writer = new FieldWriter(bytes, 1);
  writer.u8(0x12);
  writer.u16(0x3456);
  writer.u32(0x789abcde);
  writer.u64(2 ** 53 - 1);
  writer.flag(true);
  writer.zeros(2);
  writer.put(new Uint8Array([5, 6]));
  assert.is(writer.at, 21);
  assert.is(Buffer.from(bytes).toString('hex'), 'ee125634debc9a78ffffffffffff1f000100000506eeeeee');
  const reader = new ByteReader('It', bytes, 1, 21);
  assert.equal([reader.u8(), reader.u16(), reader.u32()], [0x12, 0x3456, 0x789abcde]);
  assert.equal([reader.u64(), reader.flag()], [2 ** 53 - 1, true]);
  reader.zeros(2);
  assert.equal([...reader.take(2)], [5, 6]);
  reader.done();
  reader.reset(bytes, 19, 21);
  assert.ok(reader.matches(new Uint8Array([5, 6])));
  reader.reset(bytes, 19, 21);
  assert.not(reader.matches(new Uint8Array([5, 7])));
});

test.run();
