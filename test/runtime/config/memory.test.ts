/** Defaults that follow the memory of a container. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GiB, KiB, MiB } from '../../../src/runtime/base/index.js';
import { memoryBytes, shareOfMemory, threadsFor } from '../../../src/runtime/config/memory.js';

test('a share is a part of the memory, between its bounds', () => {
  const bounds = { least: 8 * MiB, most: 64 * MiB };
  assert.is(shareOfMemory(1 / 16, bounds, 64 * MiB), 8 * MiB);
  assert.is(shareOfMemory(1 / 16, bounds, 256 * MiB), 16 * MiB);
  assert.is(shareOfMemory(1 / 16, bounds, 256 * MiB + 12_345) % (64 * KiB), 0);
  assert.is(shareOfMemory(1 / 16, bounds, 64 * GiB), 64 * MiB);
});

test('a small container has fewer threads, and at least one', () => {
  assert.equal(
    [64 * MiB, 600 * MiB, 8 * GiB].map((bytes) => threadsFor(6, bytes)),
    [1, 2, 6],
  );
});

test('the memory of this process is known', () => {
  assert.ok(memoryBytes > 64 * MiB && Number.isFinite(memoryBytes));
});

test.run();
