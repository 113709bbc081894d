/** Inputs that every coding kernel refuses, with the same codes; a part of the coding contract. */
import * as assert from 'uvu/assert';
import { isThemisError } from '../../src/runtime/base/index.ts';
import { Coder, type CodingKernel, Slab } from '../../src/runtime/kernel/index.ts';
import { hasCode } from '../fixtures/failures.ts';
import { guard, maskOf, opening } from './coding-sample.ts';
import type { Register } from './register.ts';

/** The defect, and offset, stride, length in a slab of 1 KiB that would have 4+2 shards. */
const refusedStripes: readonly (readonly [string, readonly unknown[]])[] = [
  ['offset missing', [undefined, 100, 100]],
  ['offset a string', ['0', 100, 100]],
  ['offset a bigint', [0n, 100, 100]],
  ['offset negative', [-1, 100, 100]],
  ['offset a fraction', [0.5, 100, 100]],
  ['offset NaN', [Number.NaN, 100, 100]],
  ['offset infinite', [Number.POSITIVE_INFINITY, 100, 100]],
  ['offset 2^53', [2 ** 53, 100, 100]],
  ['offset past the end', [1_025, 0, 0]],
  ['stride missing', [0, undefined, 100]],
  ['stride negative', [0, -100, 0]],
  ['stride a fraction', [0, 100.5, 100]],
  ['stride that overlaps', [0, 99, 100]],
  ['stride 0', [0, 0, 1]],
  ['stride that leaves the slab', [0, 185, 100]],
  ['stride that wraps at 2^32', [0, 2 ** 32, 100]],
  ['length missing', [0, 100, undefined]],
  ['length negative', [0, 100, -1]],
  ['length a fraction', [0, 100, 99.5]],
  ['length one too long', [0, 171, 170]],
  ['length 2^53', [0, 2 ** 53, 2 ** 53]],
];

/** Calls with a right stripe and something else wrong. */
const refusedCalls: readonly (readonly [string, (coder: Coder, slab: Slab) => unknown])[] = [
  ['block 0', (c, slab) => c.encodeWithChecksums(slab, 0, 100, 100, 0, new Uint32Array(99))],
  ['block 1.5', (c, slab) => c.encodeWithChecksums(slab, 0, 100, 100, 1.5, new Uint32Array(99))],
  ['results', (c, slab) => c.encodeWithChecksums(slab, 0, 100, 100, 50, new Uint32Array(11))],
  [
    'results an array',
    (c, slab) => Reflect.apply(c.encodeWithChecksums, c, [slab, 0, 100, 100, 50, [1, 2]]),
  ],
  ['a shard that is not', (coder, slab) => coder.reconstruct(slab, 0, 100, 100, 15n, 64n)],
  ['a negative mask', (coder, slab) => coder.reconstruct(slab, 0, 100, 100, -1n, 16n)],
  ['present and wanted', (coder, slab) => coder.reconstruct(slab, 0, 100, 100, 31n, 16n)],
  [
    'a number as mask',
    (coder, slab) => Reflect.apply(coder.reconstruct, coder, [slab, 0, 100, 100, 15, 16]),
  ],
];

/** Data, parity, and the words of the refusal. */
const refusedShapes: readonly (readonly [number, number, string])[] = [
  [0, 2, 'data 0 is not a count of shards, from 1.'],
  [1.5, 2, 'data 1.5'],
  [4, 0, 'parity 0 is not a count of shards, from 1.'],
  [4, Number.NaN, 'parity NaN'],
  [255, 2, '255 data and 2 parity shards are more than 256'],
];

/** The words of a refusal name the values, and what to do. The slab has 1,000 bytes. */
const messages: Readonly<Record<string, (coder: Coder, slab: Slab) => unknown>> = {
  '6 shards of 200 bytes every 200 from 5 on leave the 1000 bytes of the slab.': (coder, slab) =>
    coder.encode(slab, 5, 200, 200),
  'Shards of 100 bytes every 99 overlap. Pass a stride >= length.': (coder, slab) =>
    coder.encode(slab, 0, 99, 100),
  'results has 23 elements; 24 are needed, one for each block.': (coder, slab) =>
    coder.encodeWithChecksums(slab, 0, 100, 100, 30, new Uint32Array(23)),
  'A shard that is wanted is also present.': (coder, slab) =>
    coder.reconstruct(slab, 0, 100, 100, 3n, 6n),
  'present 64 is not a mask of 6 shards, a bigint.': (coder, slab) =>
    coder.reconstruct(slab, 0, 100, 100, 64n, 0n),
};

function refuses(call: () => unknown, what: string, words = ''): void {
  try {
    call();
  } catch (error) {
    assert.ok(isThemisError(error, 'THEMIS_KERNEL_ARGUMENT'), `${what}: ${String(error)}`);
    assert.ok(String(error).includes(words), `${what}: ${String(error)}`);
    return;
  }
  assert.unreachable(`${what}: was not refused`);
}

export function testRefusals(test: Register, kernel: CodingKernel): void {
  const { name } = kernel;
  test(`${name}: refuses wrong arguments with a code and touches nothing`, () => {
    const coder = opening(new Coder({ data: 4, parity: 2 }, kernel));
    const slab = opening(Slab.allocate(1_024));
    slab.bytes.fill(guard);
    const results = new Uint32Array(99);
    for (const [what, stripe] of refusedStripes) {
      const calls: readonly (readonly [(...input: never[]) => unknown, readonly unknown[]])[] = [
        [coder.encode, []],
        [coder.verify, []],
        [coder.encodeWithChecksums, [64, results]],
        [coder.reconstruct, [15n, 48n]],
      ];
      for (const [call, rest] of calls) {
        refuses(() => Reflect.apply(call, coder, [slab, ...stripe, ...rest]), what);
      }
    }
    for (const [what, call] of refusedCalls) refuses(() => call(coder, slab), what);
    for (const other of [null, undefined, slab.bytes, slab.memory, {}]) {
      refuses(() => Reflect.apply(coder.encode, coder, [other, 0, 100, 100]), String(other));
    }
    assert.ok(slab.bytes.every((byte) => byte === guard));
    assert.ok(results.every((crc) => crc === 0));
    coder.encode(slab, 0, 170, 170);
    coder.encode(slab, 1_024, 0, 0);
    slab.close();
    refuses(() => coder.encode(slab, 0, 0, 0), 'closed');
  });

  test(`${name}: shapes from 1+1 to 256 shards exist, and others prepare nothing`, () => {
    for (const [data, parity] of [
      [1, 1],
      [255, 1],
      [1, 255],
      [128, 128],
    ] as const) {
      opening(new Coder({ data, parity }, kernel));
    }
    const untouched = { name, prepare: () => assert.unreachable('was asked to prepare') };
    for (const [data, parity, words] of refusedShapes) {
      refuses(() => Reflect.construct(Coder, [{ data, parity }, untouched]), words, words);
    }
  });

  test(`${name}: a stripe fits exactly when its last shard ends in the slab`, () => {
    const coder = opening(new Coder({ data: 2, parity: 1 }, kernel));
    const slab = opening(Slab.allocate(30));
    for (let offset = 0; offset <= 12; offset++) {
      for (let stride = 0; stride <= 12; stride++) {
        for (let length = 0; length <= 12; length++) {
          const encode = () => coder.encode(slab, offset, stride, length);
          if (stride >= length && offset + 2 * stride + length <= 30) encode();
          else refuses(encode, `${offset} ${stride} ${length}`, `${length} bytes every`);
        }
      }
    }
  });

  test(`${name}: refusals name the values and what to do`, () => {
    const coder = opening(new Coder({ data: 4, parity: 2 }, kernel));
    const slab = opening(Slab.allocate(1_000));
    for (const [words, call] of Object.entries(messages)) {
      refuses(() => call(coder, slab), words, words);
    }
  });

  test(`${name}: names the missing shards when too few are left`, () => {
    const coder = opening(new Coder({ data: 4, parity: 2 }, kernel));
    const slab = opening(Slab.allocate(1_024));
    slab.bytes.fill(guard);
    for (const wanted of [[1], [4], [1, 2, 4]]) {
      assert.throws(
        () => coder.reconstruct(slab, 0, 100, 100, maskOf([0, 3, 5]), maskOf(wanted)),
        (error: unknown) =>
          isThemisError(error, 'THEMIS_SHARDS_MISSING') &&
          error.message.startsWith('Of the 6 shards of a stripe 1, 2, 4 are missing; only 3'),
      );
    }
    assert.ok(slab.bytes.every((byte) => byte === guard));
  });

  test(`${name}: a closed coder refuses, and closing again is nothing`, () => {
    const coder = opening(new Coder({ data: 2, parity: 1 }, kernel));
    const slab = opening(Slab.allocate(100));
    coder.encode(slab, 0, 10, 10);
    coder.reconstruct(slab, 0, 10, 10, 3n, 4n);
    coder.close();
    coder.close();
    for (const call of [
      () => coder.encode(slab, 0, 10, 10),
      () => coder.verify(slab, 0, 10, 10),
      () => coder.reconstruct(slab, 0, 10, 10, 3n, 4n),
    ]) {
      assert.throws(call, hasCode('THEMIS_CLOSED'));
    }
  });
}
