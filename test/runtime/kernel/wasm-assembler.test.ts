/** What is assembled is what the engine understands: numbers of every length, locals, loops. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { assemble, type Bytecode, op } from '../../../src/runtime/kernel/wasm-assembler.js';
import { allocatePages, instantiate } from '../../../src/runtime/kernel/web-assembly.js';

type Run = (...numbers: number[]) => void;

const memory = allocatePages(1);

/** Runs `body` with these arguments, and returns the i32 that it leaves, by way of the memory. */
function resultOf(body: Bytecode, ...numbers: number[]): number {
  const result = numbers.length;
  // Each store fills 16 bytes, of which the next store overwrites all but the first.
  const stores = [0, 1, 2, 3].flatMap((byte) => [
    ...op.i32Const(byte),
    ...[...op.get(result), ...op.i32Const(8 * byte), ...op.i32ShrU, ...op.i8x16Splat],
    ...op.v128Store,
  ]);
  const whole = [...body, ...op.set(result), ...stores];
  const source = { name: 'run', parameters: result + 1, vectors: 0, body: whole };
  const { run } = instantiate(assemble([source]), memory) as Record<string, Run>;
  run?.(...numbers, 0);
  return new DataView(memory.buffer).getInt32(0, true);
}

test('constants of every length of encoding come back', () => {
  const powers = [0, 6, 7, 13, 14, 20, 21, 27, 28, 30].map((exponent) => 2 ** exponent);
  const values = powers.flatMap((power) => [power - 1, power, -power, -power - 1]);
  for (const value of [...values, 2 ** 31 - 1, -(2 ** 31)]) {
    assert.is(resultOf(op.i32Const(value)), value);
  }
});

test('a parameter with a number of two bytes is found', () => {
  assert.is(resultOf(op.get(299), ...Array.from({ length: 300 }, (_, i) => i)), 299);
});

test('a loop runs while its body leaves a number', () => {
  const [left, sum] = [0, 1];
  const step = [
    ...[...op.get(sum), ...op.get(left), ...op.i32Add, ...op.set(sum)],
    ...[...op.get(left), ...op.i32Const(-1), ...op.i32Add, ...op.set(left), ...op.get(left)],
  ];
  assert.is(resultOf([...op.loopWhile(step), ...op.get(sum)], 10, 0), 55);
});

test('a module of vectors reads and writes the memory that is imported', () => {
  const bytes = new Uint8Array(memory.buffer);
  for (let i = 0; i < 16; i++) bytes[i + 1] = 16 - i;
  const body = [
    ...op.get(1),
    ...[...op.get(0), ...op.v128Load, ...op.v128Const([...Array(16).keys()]), ...op.v128Xor],
    ...op.v128Store,
  ];
  const source = { name: 'flip', parameters: 2, vectors: 3, body };
  const { flip } = instantiate(assemble([source]), memory) as Record<string, Run>;
  flip?.(1, 33);
  assert.equal(
    [...bytes.subarray(33, 49)],
    [...Array(16).keys()].map((i) => (16 - i) ^ i),
  );
});

test.run();
