/** Memory for O_DIRECT: length, zeros, sharing, address space. */
import { readFileSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB } from '../../../../src/runtime/base/index.ts';
import { alignedBytes } from '../../../../src/runtime/io/index.ts';
import { testLinux } from '../../../runner/skip.ts';

test('alignedBytes gives zeroed shared bytes of the wished length', () => {
  for (const length of [0, 1, 65_536, 65_537, 1_000_000]) {
    const bytes = alignedBytes(length);
    assert.is(bytes.length, length);
    assert.ok(bytes.every((byte) => byte === 0));
    assert.is(bytes.byteOffset, 0);
    assert.instance(bytes.buffer, SharedArrayBuffer);
  }
});

// That the addresses please O_DIRECT is in the contract of file systems, on the node twin.

testLinux('alignedBytes takes no more address space than its length', () => {
  const before = addressSpace();
  const bytes = Array.from({ length: 8 }, () => alignedBytes(MiB));
  const taken = addressSpace() - before;
  assert.is(bytes.length, 8);
  assert.ok(taken < 64 * MiB, `${taken / MiB} MiB`);
});

/** Of this process, in bytes. */
function addressSpace(): number {
  const status = readFileSync('/proc/self/status', 'utf8');
  return Number(/VmSize:\s+(\d+) kB/.exec(status)?.[1]) * 1024;
}

test.run();
