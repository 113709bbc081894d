/** Bytes: integers there and back, order, and views that share memory. */

import { spawnSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  bufferOf,
  compareBytes,
  copyShared,
  isZero,
  readU64,
  ScratchBytes,
  smallBytes,
  viewOf,
  writeU64,
} from '../../../src/runtime/base/index.ts';
import * as fc from '../../fixtures/properties.ts';

test('every counter below 2^53 is read as it was written, and as BigInt has it', async () => {
  const counter = fc.oneof(fc.maxSafeNat(), fc.constantFrom(0, 2 ** 32 - 1, 2 ** 32, 2 ** 53 - 1));
  await fc.assert(
    fc.property(counter, fc.nat(8), (value, offset) => {
      const view = new DataView(new ArrayBuffer(16));
      writeU64(view, offset, value);
      assert.is(readU64(view, offset), value);
      assert.is(view.getBigUint64(offset, true), BigInt(value));
    }),
  );
});

test('views and buffers are over the same bytes, also in the middle of a memory', () => {
  const memory = Uint8Array.from([9, 1, 2, 3, 9]);
  const middle = memory.subarray(1, 4);
  assert.is(viewOf(middle).byteLength, 3);
  assert.is(viewOf(middle).getUint8(0), 1);
  bufferOf(middle)[1] = 7;
  assert.equal([...memory], [9, 1, 7, 3, 9]);
});

test('order is that of the texts in which each byte is a letter', async () => {
  const bytes = fc.uint8Array({ maxLength: 4, max: 3 });
  const letters = (value: Uint8Array): string => bufferOf(value).toString('latin1');
  await fc.assert(
    fc.property(bytes, bytes, (a, b) => {
      const expected = letters(a) < letters(b) ? -1 : letters(a) > letters(b) ? 1 : 0;
      assert.is(Math.sign(compareBytes(a, b)), expected);
    }),
  );
});

test('small pieces of memory are zero, aligned, and share nothing', () => {
  const pieces: Uint8Array[] = [];
  for (let length = 0; length < 1_100; length++) {
    const piece = smallBytes(length);
    assert.is(piece.length, length);
    assert.is(piece.byteOffset % 8, 0);
    assert.ok(isZero(piece));
    pieces.push(piece.fill(length));
  }
  for (const piece of pieces) assert.ok(piece.every((byte) => byte === (piece.length & 0xff)));
});

test('one bit anywhere makes bytes nonzero', () => {
  assert.ok(isZero(new Uint8Array(0)));
  for (const length of [8, 512, 513]) {
    for (let bit = 0; bit < 8 * length; bit++) {
      const bytes = new Uint8Array(length);
      assert.ok(isZero(bytes));
      bytes[bit >> 3] = 1 << (bit & 7);
      assert.not(isZero(bytes));
    }
  }
});

test('scratch bytes of ordinary lengths allocate nothing', () => {
  const scratch = new ScratchBytes();
  for (const length of [0, 2_048, 2_049, 20_000, 262_144]) {
    const { buffer } = scratch.take(length);
    const again = scratch.take(length);
    assert.equal([again.length, again.buffer === buffer], [length, true]);
  }
  assert.is(scratch.take(262_145).length, 262_145);
});

test('a copy into shared memory equals that of `set`, at any length and alignment', async () => {
  const bytes = fc.uint8Array({ maxLength: 1_000, size: 'max' });
  const property = fc.property(bytes, fc.nat(9), fc.nat(9), (all, from, at) => {
    const source = all.subarray(from);
    const target = new Uint8Array(new SharedArrayBuffer(1_024), 3);
    const expected = new Uint8Array(target.length);
    copyShared(target, at, source);
    expected.set(source, at);
    assert.equal([...target], [...expected]);
  });
  await fc.assert(property);
  assert.throws(() => copyShared(new Uint8Array(1_000), 1, new Uint8Array(1_000)));
});

test('compiled code joins a concatenated string before Node.js encodes it', () => {
  const bytes = new URL('../../../src/runtime/base/bytes.ts', import.meta.url);
  const program = `
    const { utf8Bytes } = await import('${bytes}');
    const from = Buffer.from;
    let unjoined = 0;
    Buffer.from = (string) => (%StringIsFlat(string) || unjoined++, from(string));
    %PrepareFunctionForOptimization(utf8Bytes);
    for (let at = 0; at < 100; at++) {
      if (at === 50) %OptimizeFunctionOnNextCall(utf8Bytes);
      utf8Bytes('a'.repeat(100) + at);
    }
    console.log(unjoined);`;
  const words = ['--allow-natives-syntax', '--input-type=module', '--eval', program];
  const { stdout, stderr } = spawnSync(process.execPath, words, { encoding: 'utf8' });
  assert.is(stdout, '0\n', stderr);
});

test.run();
