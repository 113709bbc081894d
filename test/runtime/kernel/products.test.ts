/** Portable and WebAssembly coding over any product. The contract is in coder.test.ts. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Slab } from '../../../src/runtime/kernel/index.ts';
import { portableCoding } from '../../../src/runtime/kernel/portable-coding.ts';
import { wasmCoding } from '../../../src/runtime/kernel/wasm-coding.ts';
import { assertProducts } from '../../contract/shard-products.ts';

const kernel = wasmCoding();

for (const coding of [portableCoding, kernel]) {
  test(`${coding.name}: equals the oracle for any matrix and any choice of shards`, async () => {
    await assertProducts(coding);
  });
}

test('in WebAssembly, a product in one slab leaves what another slab holds', () => {
  const product = {
    coefficients: Uint8Array.of(3),
    sources: Uint16Array.of(0),
    targets: Uint16Array.of(1),
  };
  const prepared = kernel.prepare(product);
  const slabs = [Slab.allocate(128), Slab.allocate(70_000)];
  for (const [i, slab] of slabs.entries()) slab.bytes.fill(i + 1, 0, 64);
  for (const slab of [...slabs, ...slabs]) prepared.multiply(slab, 0, 64, 64);
  assert.ok(slabs[0]?.bytes.subarray(64, 128).every((byte) => byte === 3));
  assert.ok(slabs[1]?.bytes.subarray(64, 128).every((byte) => byte === 6));
});

test.run();
