/** The flags that `themis node` gives V8. */
import { spawnSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { GiB } from '../../../../src/runtime/base/index.ts';
import { heapFlags } from '../../../../src/tools/cli/node/heap-flags.ts';

test('a small container keeps its heaps small, and the flags of the operator stay', () => {
  const serial = '--no-parallel-scavenge';
  const growing = '--heap-growing-percent=300';
  const safe = '--no-turbo-fast-api-calls';
  assert.equal(heapFlags([], GiB), [serial, safe, growing]);
  assert.equal(heapFlags([], GiB / 2), [serial, safe]);
  assert.equal(heapFlags(['--heap_growing_percent=20'], GiB), [serial, safe]);
  assert.equal(heapFlags(['--parallel-scavenge', '--turbo-fast-api-calls'], GiB), [growing]);
});

test('this version of V8 has them', () => {
  const { status, stderr } = spawnSync(process.execPath, [...heapFlags([], GiB), '--eval', '0']);
  assert.equal([status, String(stderr)], [0, '']);
});

test.run();
