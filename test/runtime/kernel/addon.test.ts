/**
 * Every tier of the addon that runs here keeps the kernel contract, also when the wrapper that
 * keeps short ranges in TypeScript is taken away, and in eight threads at once.
 */

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { addonBytesMin, addonKernel, isAddon } from '../../../src/runtime/kernel/addon.ts';
import { loadKernel, portableKernel } from '../../../src/runtime/kernel/index.ts';
import { naiveKernel } from '../../../src/runtime/kernel/naive.ts';
import { kernelContract, sampleBytes } from '../../contract/kernel.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { nativeAddon } from './addon-coders.ts';

const { tiers } = loadKernel();
process.stdout.write(`kernel tiers tested here: ${tiers.join(', ')}\n`);

testAddon('the contract covers the tiers of the addon', () =>
  assert.ok(tiers.includes('addon/scalar')),
);

testAddon('the addon has tiers for the contract', () => assert.ok(nativeAddon?.kernels.length));

for (const tier of tiers.filter((name) => name.startsWith('addon/'))) {
  kernelContract(test, loadKernel({ force: tier }).kernel);
}

/** Without the wrapper that keeps short ranges in TypeScript. */
for (const tier of nativeAddon?.kernels ?? []) kernelContract(test, tier);

test('short ranges do not enter the addon, long ones do', () => {
  let calls = 0;
  const kernel = addonKernel({
    name: 'counted',
    crc32c(bytes, offset, length, seed) {
      calls += 1;
      return portableKernel.crc32c(bytes, offset, length, seed);
    },
    crc32cRanges: portableKernel.crc32cRanges,
  });
  const bytes = new Uint8Array(1_000);
  assert.is(kernel.name, 'addon/counted');
  kernel.crc32c(bytes, 0, addonBytesMin - 1, 0);
  assert.is(calls, 0);
  kernel.crc32c(bytes, 0, addonBytesMin, 0);
  assert.is(calls, 1);
});

test('an error of the addon that is not about arguments goes on as it is', () => {
  const odd = new RangeError('odd');
  const kernel = addonKernel({
    name: 'odd',
    crc32c: portableKernel.crc32c,
    crc32cRanges() {
      throw odd;
    },
  });
  const none = new Uint32Array(0);
  assert.throws(
    () => kernel.crc32cRanges(new Uint8Array(0), none, 0, none),
    (error: unknown) => error === odd,
  );
});

test('a module that lacks a part of the addon is not the addon', () => {
  const addon = { kernels: [], coders: [], level: {}, snappy: {} };
  assert.is(isAddon(addon), true);
  const { level: _, ...withoutLevelDb } = addon;
  for (const other of [null, 'text', {}, withoutLevelDb]) assert.is(isAddon(other), false);
});

testAddon('eight threads load the kernel at once and agree with the oracle', async () => {
  const bytes = sampleBytes(20_000, true);
  const sumWith = (kernel: typeof naiveKernel, rounds: number): number => {
    const ranges = Uint32Array.from({ length: 200 }, (_, i) => (i % 2 === 0 ? i * 10 : 90 + i));
    const results = new Uint32Array(100);
    let sum = 0;
    for (let round = 0; round < rounds; round++) {
      sum = kernel.crc32c(bytes, round, bytes.length - round, sum);
      kernel.crc32cRanges(bytes, ranges, 100, results);
      for (const crc of results) sum = (sum ^ crc) >>> 0;
    }
    return sum;
  };
  const fast = tiers.filter((tier) => tier !== naiveKernel.name);
  assert.is(sumWith(portableKernel, 3), sumWith(naiveKernel, 3));
  const expected = sumWith(portableKernel, 50);
  const sums = await Promise.all(
    Array.from({ length: 8 }, async (_, i) => {
      const worker = new Worker(new URL('./addon-worker.ts', import.meta.url), {
        workerData: { bytes, tier: fast[i % fast.length], rounds: 50 },
      });
      const exited = once(worker, 'exit');
      const [sum] = await once(worker, 'message');
      assert.equal(await exited, [0]);
      return sum;
    }),
  );
  assert.equal(sums, Array(8).fill(expected));
});

test.run();
