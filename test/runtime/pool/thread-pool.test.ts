/** The pool of threads: bounded, typed errors that name the task, and no hang when a thread dies. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ForegroundLoad } from '../../../src/runtime/background/foreground-load.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { createThreadPool, ThreadKeeper } from '../../../src/runtime/pool/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

const url = new URL('../../fixtures/pool-worker.ts', import.meta.url);

function pool(queueMax = 4) {
  return createThreadPool({ name: 'test', url, threads: 1, queueMax });
}

function poolInVirtualTime() {
  const clock = new ManualClock();
  const keeper = new ThreadKeeper({ clock, timers: memoryTimers(clock) });
  const threads = createThreadPool({ name: 'test', url, threads: 3, queueMax: 8, keeper });
  return { clock, keeper, threads };
}

function flag(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(4));
}

function wake(word: Int32Array): void {
  Atomics.store(word, 0, 1);
  Atomics.notify(word, 0);
}

async function rejection(promise: Promise<unknown>): Promise<{ code: string; message: string }> {
  try {
    await promise;
  } catch (error) {
    return error as { code: string; message: string };
  }
  throw new RangeError('expected a rejection');
}

test('a task gets its argument and its result comes back', async () => {
  const threads = pool();
  assert.equal(await threads.run('echo', { a: [1, 2] }), { a: [1, 2] });
  await threads.close();
});

test('errors keep their code across the border and name the task', async () => {
  const threads = pool();
  const typed = await rejection(threads.run('typed-error', null));
  assert.is(typed.code, 'THEMIS_DISK_FULL');
  const plain = await rejection(threads.run('plain-error', null));
  assert.is(plain.code, 'THEMIS_TASK_FAILED');
  assert.match(plain.message, /plain-error.*EBAD.*out of range/);
  await threads.close();
});

test('a thread that dies fails its task, and the pool goes on with another', async () => {
  const threads = pool();
  const death = await rejection(threads.run('exit', null));
  assert.is(death.code, 'THEMIS_TASK_FAILED');
  assert.match(death.message, /exit/);
  assert.is(await threads.run('echo', 1), 1);
  await threads.close();
});

test('tasks of one thread run in the order of the calls', async () => {
  const threads = pool(8);
  const order: number[] = [];
  const numbers = [0, 1, 2, 3, 4, 5, 6, 7];
  await Promise.all(
    numbers.map(async (number) => order.push(await threads.run<number>('echo', number))),
  );
  assert.equal(order, numbers);
  await threads.close();
});

test('the queue is bounded: one task too many is refused at once', async () => {
  const threads = pool(1);
  const word = flag();
  const running = threads.run('wait', word);
  const queued = threads.run('echo', 1);
  const refused = await rejection(threads.run('echo', 2));
  assert.is(refused.code, 'THEMIS_OVERLOADED');
  wake(word);
  assert.is(await running, 'woken');
  assert.is(await queued, 1);
  await threads.close();
});

test('closing fails what runs and what comes later', async () => {
  const threads = pool();
  const running = rejection(threads.run('wait', flag()));
  await threads.close();
  assert.is((await running).code, 'THEMIS_CLOSED');
  assert.is((await rejection(threads.run('echo', 1))).code, 'THEMIS_CLOSED');
});

test('tasks of a pool whose threads cannot load fail, and none hangs', async () => {
  const missing = new URL('missing.js', url);
  const threads = createThreadPool({ name: 'test', url: missing, threads: 2, queueMax: 4 });
  const urgencies = ['prompt', 'prompt', 'prompt', 'background'] as const;
  const errors = await Promise.all(urgencies.map((one) => rejection(threads.run('echo', 1, one))));
  assert.equal(new Set(errors.map(({ code }) => code)), new Set(['THEMIS_TASK_FAILED']));
  await threads.close();
});

test('a burst of background tasks shares one thread', async () => {
  const { threads } = poolInVirtualTime();
  const burst = Array.from({ length: 6 }, () => threads.run('thread', null, 'background'));
  assert.is(threads.queued, 0);
  assert.is(new Set(await Promise.all(burst)).size, 1);
  await threads.close();
});

test('behind hung threads, a task starts another: a background task after a wait', async () => {
  const { clock, threads } = poolInVirtualTime();
  const [first, second] = [flag(), flag()];
  await threads.run('echo', null);
  const hanging = [threads.run('wait', first)];
  await threads.run('echo', null);
  hanging.push(threads.run('wait', second));
  const background = threads.run('echo', 1, 'background');
  clock.advance(limits.backgroundTaskWaitMs - 1);
  assert.not.ok(threads.isWarm);
  clock.advance(1);
  assert.ok(threads.isWarm);
  assert.is(await background, 1);
  [first, second].forEach(wake);
  await Promise.all(hanging);
  await threads.close();
});

test('threads that hang on devices leave their places to others', async () => {
  const { clock, threads } = poolInVirtualTime();
  const flags = [flag(), flag(), flag(), flag()];
  const hanging = [];
  for (const one of flags) {
    await threads.run('echo', null);
    hanging.push(threads.run('wait', one, 'device'));
    clock.advance(limits.blockedTaskMs);
  }
  assert.is(await threads.run('echo', 1), 1);
  flags.forEach(wake);
  await Promise.all(hanging);
  await threads.close();
});

test('an idle thread outlasts a steady load, also in bursts, but not those of probes', async () => {
  const keepsThread = async (periodMs: number): Promise<boolean> => {
    const { clock, keeper, threads } = poolInVirtualTime();
    const load = new ForegroundLoad(clock, { begin: () => undefined } as never);
    load.onSteady = () => keeper.keep();
    const before = await threads.run('thread', null);
    for (let ms = 0; ms < 10 * limits.threadIdleMs; ms += periodMs) {
      load.observe(1, limits.busyCallsMin);
      clock.advance(periodMs);
    }
    const after = await threads.run('thread', null);
    await threads.close();
    return before === after;
  };
  assert.equal(await Promise.all([100, 2_000, 5_000].map(keepsThread)), [true, true, false]);
});

test.run();
