/** A slab is one memory for all threads and is closed in each of them. */

import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../src/runtime/config/index.ts';
import { Slab } from '../../../src/runtime/kernel/index.ts';
import { hasCode } from '../../fixtures/failures.ts';

function refuses(call: () => unknown): void {
  assert.throws(call, hasCode('THEMIS_KERNEL_ARGUMENT'));
}

test('a slab has zeroed bytes, as many as were asked for, at the start of its memory', () => {
  for (const length of [1, 100, 65_536, 65_537]) {
    const slab = Slab.allocate(length);
    assert.is(slab.bytes.length, length);
    assert.is(slab.byteLength, length);
    assert.ok(slab.bytes.every((byte) => byte === 0));
    assert.is(slab.bytes.byteOffset, 0);
    assert.is(slab.bytes.buffer, slab.memory.buffer);
    slab.close();
  }
});

test('sizes that are none are refused', () => {
  for (const length of [0, -1, 1.5, Number.NaN, limits.slabBytesMax + 1, '100', undefined, 1n]) {
    refuses(() => Reflect.apply(Slab.allocate, Slab, [length]));
  }
});

test('another Slab over the same memory sees the same bytes', () => {
  const slab = Slab.allocate(100);
  const other = Slab.over({ memory: slab.memory, byteLength: slab.byteLength });
  slab.bytes[99] = 7;
  assert.is(other.bytes[99], 7);
  slab.close();
  assert.is(other.closed, false);
  assert.is(other.bytes[99], 7);
});

test('what is not the memory of a slab is refused', () => {
  const { memory } = Slab.allocate(65_536);
  for (const byteLength of [0, 65_537, 1.5, Number.NaN, undefined]) {
    refuses(() => Reflect.apply(Slab.over, Slab, [{ memory, byteLength }]));
  }
  for (const other of [null, {}, new Uint8Array(100), memory.buffer]) {
    refuses(() => Reflect.apply(Slab.over, Slab, [{ memory: other, byteLength: 1 }]));
  }
});

test('a slab goes to another thread and comes back written', async () => {
  const slab = Slab.allocate(100);
  const worker = new Worker(new URL('./coder-worker.ts', import.meta.url), {
    workerData: { kind: 'fill', memory: slab.memory, byteLength: slab.byteLength, value: 9 },
  });
  await once(worker, 'exit');
  assert.ok(slab.bytes.every((byte) => byte === 9));
});

test('the first close calls the listeners', () => {
  const slab = Slab.allocate(100);
  const log: string[] = [];
  for (const name of ['one', 'two']) slab.onClose(() => log.push(name));
  assert.equal(log, []);
  slab.close();
  slab.close();
  assert.equal(log, ['one', 'two']);
});

test('a closed slab has no bytes', () => {
  const slab = Slab.allocate(100);
  slab.close();
  assert.is(slab.closed, true);
  assert.is(slab.bytes.length, 0);
});

test.run();
