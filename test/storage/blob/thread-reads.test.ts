/** Reading tasks: what waits shares one, late ones are hedged around the device that is stuck. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import {
  type BlobCompute,
  type BlobTasks,
  inlineCompute,
} from '../../../src/storage/blob/blob-tasks.ts';
import type { ReadArgument } from '../../../src/storage/blob/read-pieces.ts';
import type { TaskContext } from '../../../src/storage/blob/task-context.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import {
  fixture,
  key,
  manifestOf,
  put,
  randomValue,
  settled,
  small,
  watched,
} from './blob-fixture.ts';

/** Reading tasks that run when the test says so. */
class HeldReads {
  readonly tasks: { argument: ReadArgument; run: () => void; fail: () => void }[] = [];

  readonly compute = (setting: TaskContext): BlobCompute => {
    const inline = inlineCompute(setting);
    const tasks = this.tasks;
    return {
      threads: 1,
      run<T extends keyof BlobTasks>(task: T, argument: BlobTasks[T]['argument']) {
        if (task !== 'read-pieces') return inline.run(task, argument);
        return new Promise<BlobTasks[T]['result']>((resolve, reject) => {
          tasks.push({
            argument: argument as ReadArgument,
            run: () => resolve(inline.run(task, argument)),
            fail: () => reject(new ThemisError('THEMIS_TASK_FAILED', 'the thread died')),
          });
        });
      },
    };
  };

  task(index: number): HeldReads['tasks'][number] {
    const task = this.tasks[index];
    assert.ok(task !== undefined, `task ${index}`);
    return task as HeldReads['tasks'][number];
  }

  /** The fragments that a task reads for its first piece. */
  numbers(index: number): number[] {
    return sourcesOf(this.task(index)).map(({ number }) => number);
  }

  /** Shows a task as waiting for the device of one of those fragments. */
  hang(index: number, number: number): void {
    const task = this.task(index);
    const source = sourcesOf(task).find((one) => one.number === number);
    Atomics.store(task.argument.progress, 0, must(source, 'it is read').place.device + 1);
  }
}

function sourcesOf({ argument }: HeldReads['tasks'][number]) {
  return argument.pieces[0]?.sources ?? [];
}

test('what waits while a task runs goes into the next one, up to a bound', async () => {
  const held = new HeldReads();
  const { store } = fixture({ compute: held.compute });
  const value = randomValue(small);
  const manifest = await put(store, value);
  const first = store.read(manifest);
  await settled();
  const rest = Array.from({ length: 30 }, () => store.read(manifest));
  await settled();
  assert.is(held.tasks.length, 1);
  held.task(0).run();
  await first;
  await settled();
  const batch = held.task(1).argument.pieces.length;
  assert.is(batch, Math.floor(limits.blobReadBatchBytes / small));
  for (let i = 1; i < held.tasks.length; i++) {
    held.task(i).run();
    await settled();
  }
  for (const read of rest) assert.ok((await read).equals(value));
});

test('a late read is helped by a second one around the device that is stuck', async () => {
  const held = new HeldReads();
  const { store, devices, clock, damages } = fixture({ compute: held.compute });
  const value = randomValue(small);
  const manifest = await put(store, value);
  const { blob } = manifestOf(manifest);
  const read = watched(store.read(manifest));
  await settled();
  held.hang(0, 2);
  clock.advance(limits.blobHedgeMsMin);
  await settled();
  assert.is(held.tasks.length, 2);
  assert.equal(held.numbers(1), [0, 1, 3, 4], 'it reads around it');
  held.task(1).run();
  await settled();
  assert.ok(read.value?.equals(value));

  // While the first hangs on, other reads go around the device as well.
  const other = watched(store.read(manifest));
  await settled();
  assert.equal(held.numbers(2), [0, 1, 3, 4]);
  held.task(2).run();
  await settled();
  assert.ok(other.value?.equals(value));
  held.task(0).run();
  await settled();
  const later = store.read(manifest);
  await settled();
  assert.equal(held.numbers(3), [0, 1, 2, 3], 'it answered');
  held.task(3).run();
  assert.ok((await later).equals(value));
  assert.is(damages.length, 0, 'slow is not damaged');
  assert.ok(devices.locate(blob, 0, 2) !== null);
});

test('a read that waits for a thread, or computes, is not hedged', async () => {
  const held = new HeldReads();
  const { store, clock } = fixture({ compute: held.compute });
  const manifest = await put(store, randomValue(small));
  const read = store.read(manifest);
  await settled();
  clock.advance(1000 * limits.blobHedgeMsMin);
  await settled();
  assert.is(held.tasks.length, 1);
  held.task(0).run();
  assert.is((await read).length, small);
});

test('a hedge that fails leaves the first to answer; a lone task that fails is told', async () => {
  const held = new HeldReads();
  const { store, clock } = fixture({ compute: held.compute });
  const manifest = await put(store, randomValue(small));
  const read = watched(store.read(manifest));
  await settled();
  held.hang(0, 0);
  clock.advance(limits.blobHedgeMsMin);
  await settled();
  held.task(1).fail();
  await settled();
  assert.is(read.error, null);
  held.task(0).run();
  await settled();
  assert.is(read.value?.length, small);
  const failing = codeOfFailure(store.read(manifest));
  await settled();
  held.task(2).fail();
  assert.is(await failing, 'THEMIS_TASK_FAILED');
});

test('a task that failed is not hedged any more', async () => {
  const held = new HeldReads();
  const { store, clock } = fixture({ compute: held.compute });
  const manifest = await put(store, randomValue(small));
  const failing = codeOfFailure(store.read(manifest));
  await settled();
  const { progress } = held.task(0).argument;
  held.hang(0, 0);
  held.task(0).fail();
  assert.is(await failing, 'THEMIS_TASK_FAILED');
  clock.advance(limits.blobHedgeMsMin);
  await settled();
  assert.is(held.tasks.length, 1, 'nobody waits for a second one');

  // The next task has the word of the first; it is hedged by its own time alone.
  const next = watched(store.read(manifest));
  await settled();
  assert.is(held.task(1).argument.progress, progress);
  held.hang(1, 0);
  clock.advance(limits.blobHedgeMsMin - 1);
  await settled();
  assert.is(held.tasks.length, 2);
  clock.advance(1);
  await settled();
  assert.is(held.tasks.length, 3);
  held.task(1).run();
  held.task(2).run();
  await settled();
  assert.is(next.value?.length, small);
});

test('with too few others a read waits for the slow device, and takes no thread', async () => {
  const held = new HeldReads();
  const { store, devices, clock } = fixture({ compute: held.compute });
  const manifest = await put(store, randomValue(small));
  const { blob } = manifestOf(manifest);
  devices.lose(blob, 0, 4);
  devices.lose(blob, 0, 5);
  const read = watched(store.read(manifest));
  await settled();
  held.hang(0, 0);
  clock.advance(limits.blobHedgeMsMin);
  await settled();
  const second = watched(store.read(manifest));
  const other = store.read(await put(store, randomValue(small)));
  await settled();
  assert.is(held.task(1).argument.pieces.length, 1, 'only the other value is read');
  held.task(1).run();
  await other;
  held.task(0).run();
  await settled();
  assert.is(read.value?.length, small);
  held.task(2).run();
  await settled();
  assert.is(second.value?.length, small);
});

test('the blame follows a late task, and tasks that hang hold no memory of others', async () => {
  const held = new HeldReads();
  const { store, clock } = fixture({
    compute: (setting) => ({ ...held.compute(setting), threads: 8 }),
  });
  const value = randomValue(6 * limits.blobStripeBytes);
  const read = watched(store.read(await put(store, value)));
  await settled();
  let hanging = held.tasks.slice();
  const devicesOf = (task: HeldReads['tasks'][number]) => {
    return sourcesOf(task).map(({ place }) => place.device);
  };
  const [wrong = -1, , hung = -1] = devicesOf(held.task(0));
  const stayAt = async (device: number): Promise<void> => {
    for (const task of hanging) {
      if (devicesOf(task).includes(device)) Atomics.store(task.argument.progress, 0, device + 1);
    }
    clock.advance(limits.blobHedgeMsMin);
    await settled();
  };
  await stayAt(wrong);
  // The hedges avoid the wrong device, and meet the hung one.
  hanging.push(...held.tasks.slice(hanging.length));
  assert.ok(hanging.slice(3).some((task) => devicesOf(task).includes(hung)));
  hanging = hanging.filter((task) => devicesOf(task).includes(hung));
  const others = held.tasks.filter((task) => !hanging.includes(task));
  const first = held.tasks.length;
  await stayAt(hung);
  for (const task of others) task.run();
  await settled();
  for (let at = first; at < held.tasks.length; at++) {
    assert.not.ok(devicesOf(held.task(at)).includes(hung));
    held.task(at).run();
    await settled();
  }
  assert.ok(read.value?.equals(value));
});

test('a device that is slow is read after all when too little is left without it', async () => {
  const held = new HeldReads();
  const { store, devices, clock } = fixture({ compute: held.compute });
  const value = randomValue(small);
  const manifest = await put(store, value);
  const { blob } = manifestOf(manifest);
  for (const number of [4, 5]) {
    const place = devices.locate(blob, 0, number);
    devices.fileSystem.unlink(devices.twin(place?.device ?? 0).path);
  }
  const read = watched(store.read(manifest));
  await settled();
  held.hang(0, 0);
  clock.advance(limits.blobHedgeMsMin);
  await settled();
  for (const [task, parity] of [4, 5].entries()) {
    assert.equal(held.numbers(1 + task), [1, 2, 3, parity], 'it goes around the slow one');
    held.task(1 + task).run();
    await settled();
  }
  assert.is(read.error, null, 'slow is not lost');
  assert.is(held.tasks.length, 3, 'no second thread waits for the device');
  held.task(0).run();
  await settled();
  assert.ok(read.value?.equals(value));
});

test('reads that wait are bounded; closing fails them and waits for those that run', async () => {
  const held = new HeldReads();
  const { store } = fixture({ compute: held.compute });
  const manifest = await put(store, randomValue(64));
  const first = watched(store.read(manifest));
  await settled();
  const reads = Array.from({ length: limits.blobReadsWaitingMax }, () =>
    codeOfFailure(store.read(manifest)),
  );
  assert.is(await codeOfFailure(store.read(manifest)), 'THEMIS_OVERLOADED');
  const close = watched(store.close().then(() => 'closed'));
  assert.is(await reads[0], 'THEMIS_CLOSED');
  assert.is(await reads.at(-1), 'THEMIS_CLOSED');
  await settled();
  assert.is(close.value, null);
  held.task(0).run();
  await settled();
  assert.is(first.value?.length, 64);
  assert.is(close.value, 'closed');
});

test('a device that cannot read is reported, and so is the fragment', async () => {
  const { store, devices, damages } = fixture();
  const value = randomValue(small);
  const draft = await store.write(key, value);
  store.settle(draft, 'committed');
  const place = devices.locate(draft.blob, 0, 1);
  devices.fileSystem.unlink(devices.twin(place?.device ?? 0).path);
  assert.ok((await store.read(draft.manifest)).equals(value));
  assert.equal(devices.readFailures, [{ device: place?.device, code: 'ENOENT' }]);
  assert.equal(
    damages.map(({ number }) => number),
    [1],
  );
});

test.run();
