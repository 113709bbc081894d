/** The queue of stripes to encode: its bounds, and failed tasks. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { loadCodingKernel, loadKernel, Slab } from '../../../src/runtime/kernel/index.ts';
import {
  type BlobCompute,
  type BlobTasks,
  inlineCompute,
} from '../../../src/storage/blob/blob-tasks.ts';
import type { EncodeArgument } from '../../../src/storage/blob/encode-stripes.ts';
import { StripeEncoder } from '../../../src/storage/blob/stripe-encoder.ts';
import { fillSlot, slotBytes } from '../../../src/storage/blob/stripe-layout.ts';
import { TaskContext } from '../../../src/storage/blob/task-context.ts';
import { asThemisError } from '../../../src/storage/blob/task-error.ts';
import { MemoryFileSystem } from '../../doubles/index.ts';
import { clusterId, randomValue, settled } from './blob-fixture.ts';

interface Task {
  readonly argument: EncodeArgument;
  readonly answer: () => void;
  readonly fail: (error: unknown) => void;
}

function encoder(threads: number) {
  const tasks: Task[] = [];
  const compute: BlobCompute = {
    threads,
    run<T extends keyof BlobTasks>(_task: T, given: BlobTasks[T]['argument']) {
      const argument = given as EncodeArgument;
      return new Promise<BlobTasks[T]['result']>((resolve, reject) => {
        const digests = argument.stripes.map(({ stripe, data, parity }) =>
          Uint32Array.from({ length: data + parity }, (_, number) => stripe * 10 + number),
        );
        const result = digests as BlobTasks[T]['result'];
        tasks.push({ argument, answer: () => resolve(result), fail: reject });
      });
    },
  };
  const slab = { ...Slab.allocate(65_536), id: 1 };
  const common = { slab, clusterId, nonce: new Uint8Array(8), blockBytes: 65_536 };
  const encoder = new StripeEncoder(compute, common);
  const done: (readonly [number, number[]])[] = [];
  const failed: (readonly [number, string])[] = [];
  const add = (stripe: number, data: number, parity: number, length = 10): void =>
    void encoder.encode({ blob: 1, stripe, data, parity, offset: 0, length }).then(
      (digests) => done.push([stripe, [...digests]]),
      (error) => failed.push([stripe, asThemisError(error, 'encoding').code]),
    );
  return { tasks, add, done, failed };
}

test('as many tasks run as there are threads, and a task is bounded', async () => {
  const { tasks, add } = encoder(2);
  const half = limits.blobEncodeBytes / 2;
  for (let stripe = 0; stripe < 5; stripe++) add(stripe, 1, 0, half);
  add(5, 1, 0, 4 * limits.blobEncodeBytes);
  await settled();
  const sizes = () => tasks.map(({ argument }) => argument.stripes.length);
  assert.equal(sizes(), [2, 2]);
  tasks[0]?.answer();
  tasks[1]?.answer();
  await settled();
  assert.equal(sizes(), [2, 2, 1, 1]);
});

test('a task that fails fails its stripes, and the line goes on', async () => {
  const { tasks, add, done, failed } = encoder(1);
  add(1, 1, 0);
  add(2, 1, 0);
  await settled();
  add(3, 1, 0);
  tasks[0]?.fail(new ThemisError('THEMIS_OVERLOADED', 'busy'));
  await settled();
  tasks[1]?.fail(new RangeError('x'));
  await settled();
  assert.equal(failed, [
    [1, 'THEMIS_OVERLOADED'],
    [2, 'THEMIS_OVERLOADED'],
    [3, 'THEMIS_TASK_FAILED'],
  ]);
  add(4, 1, 0);
  await settled();
  tasks[2]?.answer();
  await settled();
  assert.equal(done, [[4, [40]]]);
});

test('the event loop encodes short stripes that do not shrink, as a thread would', async () => {
  const { kernel } = loadKernel({});
  const deps = { fileSystem: new MemoryFileSystem(), kernel, coding: loadCodingKernel().kernel };
  const code = { data: 4, parity: 2 };
  const compresses = kernel.snappy !== undefined;
  const encode = async (value: Uint8Array, loopDeps: typeof deps | null) => {
    const slab = Slab.allocate(slotBytes(code, value.length));
    fillSlot(slab.bytes, 0, code, value);
    const thread = inlineCompute(new TaskContext(deps));
    let trips = 0;
    const run: BlobCompute['run'] = (task, argument) => {
      trips += 1;
      return thread.run(task, argument);
    };
    const common = {
      slab: { ...slab, id: 1 },
      clusterId,
      nonce: new Uint8Array(8),
      blockBytes: 65_536,
    };
    const encoder = new StripeEncoder({ threads: 1, run, loopDeps: () => loopDeps }, common);
    const stripe = { ...code, blob: 1, stripe: 0, offset: 0, length: value.length, compresses };
    return { words: await encoder.encode(stripe), bytes: Buffer.from(slab.bytes), trips };
  };
  for (const [value, trips] of [
    [randomValue(70_000), 0],
    [randomValue(limits.blobEncodeBytes), 0],
    [randomValue(limits.blobEncodeBytes + 1), 1],
    [Buffer.concat([randomValue(300_000), new Uint8Array(300_000)]), compresses ? 1 : 0],
  ] as const) {
    const [near, far] = [await encode(value, deps), await encode(value, null)];
    assert.equal([near.trips, far.trips], [trips, 1]);
    assert.equal(near.words, far.words.subarray(0, Math.max(6, near.words.length)));
    assert.ok(near.bytes.equals(far.bytes));
  }
});

test.run();
