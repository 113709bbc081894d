/** Defaults that follow the memory of a container. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GiB, KiB, MiB } from '../../../src/runtime/base/index.ts';
import { cgroupBytesMax } from '../../../src/runtime/config/cgroup-memory.ts';
import { memoryBytes, shareOfMemory, threadsFor } from '../../../src/runtime/config/memory.ts';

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

const [v1, v2] = ['/sys/fs/cgroup/memory', '/sys/fs/cgroup'];
for (const [name, groups, files, expected] of [
  ['a system without control groups', '', {}, Infinity],
  ['a group without a limit', '0::/a\n', { [`${v2}/a/memory.max`]: 'max\n' }, Infinity],
  ['a container', '0::/\n', { [`${v2}/memory.max`]: '500\n' }, 500],
  [
    'a unit in a limited slice',
    '0::/db.slice/themis.service\n',
    {
      [`${v2}/db.slice/memory.max`]: '900\n',
      [`${v2}/db.slice/memory.high`]: '800\n',
      [`${v2}/db.slice/themis.service/memory.max`]: '1000\n',
    },
    800,
  ],
  [
    'a group of version 1 below a limited one',
    '5:cpu:/\n4:memory:/a/b\n0::/\n',
    { [`${v1}/a/memory.limit_in_bytes`]: '700\n' },
    700,
  ],
  [
    'a container of version 1, which sees its group as the root',
    '4:memory:/docker/c0ffee\n',
    { [`${v1}/memory.limit_in_bytes`]: '600\n' },
    600,
  ],
] as const) {
  test(`the memory of ${name} is ${expected} bytes`, () => {
    const all: Record<string, string> = { '/proc/self/cgroup': groups, ...files };
    assert.is(
      cgroupBytesMax((path) => all[path] ?? ''),
      expected,
    );
  });
}

test.run();
