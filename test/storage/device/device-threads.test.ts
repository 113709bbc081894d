/** Threads of devices: as few as are needed, shared by stores, and never held up by one drive. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { SystemError } from '../../../src/runtime/io/index.ts';
import { failure, type ThreadPool } from '../../../src/runtime/pool/index.ts';
import { faultOf } from '../../../src/storage/device/device-fault.ts';
import type { Append } from '../../../src/storage/device/device-tasks.ts';
import { SharedDeviceThreads } from '../../../src/storage/device/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { clusterId } from './device-fixture.ts';

interface Running {
  readonly what: string;
  readonly answer: () => void;
}

/** Threads whose tasks run until they are answered. */
function played() {
  const clock = new ManualClock();
  const running: Running[] = [];
  const heard: string[] = [];
  let started = 0;
  const start = (): ThreadPool => {
    const thread = started++;
    heard.push(`start ${thread}`);
    return {
      queued: 0,
      run: (task, argument) => {
        const { setting, groups, isMoved } = argument as Append & { groups?: { path: string }[] };
        const paths = (groups ?? [setting]).map(({ path }) => path);
        const outcomes = paths.map((path) =>
          path === '/bad'
            ? failure(new SystemError('EIO', 'write', path))
            : { kind: 'ok', value: path },
        );
        const what = `${thread} ${task} ${paths}${isMoved ? ' moved' : ''}`;
        return new Promise((resolve) => {
          running.push({ what, answer: () => resolve(outcomes as never) });
        });
      },
      close: async () => {
        heard.push(`end ${thread}`);
      },
    };
  };
  const threads = new SharedDeviceThreads({ start, clock, timers: memoryTimers(clock) });
  /** Answers what runs, after so long, as often as something runs. */
  const answerAll = async (tookMs: number): Promise<string[]> => {
    const order: string[] = [];
    for (await settled(); running.length > 0; await settled()) {
      clock.advance(tookMs);
      for (const { what, answer } of running.splice(0)) {
        order.push(what);
        answer();
      }
    }
    return order;
  };
  return { clock, running, heard, threads, answerAll };
}

async function settled(): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
}

const argumentFor = (path: string) => {
  const folder = { path: '/data', number: '', birth: null };
  return { setting: { path, clusterId, deviceId: new Uint8Array(16), kernel: undefined }, folder };
};

test('one thread serves all devices of all stores, each in the order of its calls', async () => {
  const { threads, heard, answerAll } = played();
  const [one, other] = [threads.use(6), threads.use(6)];
  for (const path of ['/a', '/b']) {
    void one.run('make-folder', argumentFor(path));
    void one.run('probe', argumentFor(path));
  }
  void other.run('probe', argumentFor('/c'));
  assert.equal(await answerAll(2), [
    '0 make-folder /a moved',
    '0 make-folder /b moved',
    '0 probe /c moved',
    '0 probe /a',
    '0 probe /b',
  ]);
  assert.equal(heard, ['start 0']);
});

test('a drive that does not answer is left its thread, and others get another one', async () => {
  const { threads, clock, running, heard, answerAll } = played();
  const store = threads.use(2);
  void store.run('probe', argumentFor('/a'));
  await answerAll(300);
  void store.run('probe', argumentFor('/hangs'));
  const others = ['/a', '/b', '/c'].map((path) => store.run('probe', argumentFor(path)));
  await settled();
  const [hanging] = running.splice(0);
  clock.advance(400);
  assert.equal(heard, ['start 0', 'start 1']);
  assert.equal(await answerAll(1), ['1 probe /a moved', '1 probe /b moved', '1 probe /c moved']);
  await Promise.all(others);
  hanging?.answer();
});

test('drives that hang on all threads leave another one to the others', async () => {
  const { threads, clock, running } = played();
  const store = threads.use(1);
  void store.run('probe', argumentFor('/a'));
  await settled();
  running.pop()?.answer();
  await settled();
  for (const path of ['/a', '/b', '/c']) void store.run('probe', argumentFor(path));
  await settled();
  clock.advance(limits.hungCallMs);
  assert.equal(running.map(({ what }) => what).slice(0, 2), ['0 probe /a', '1 probe /b moved']);
});

test('threads come with a long run of writes, up to the most, and go when it is over', async () => {
  const { threads, clock, heard, answerAll } = played();
  const store = threads.use(3);
  const round = async (tookMs: number): Promise<void> => {
    for (const path of ['/a', '/b', '/c', '/d']) void store.run('probe', argumentFor(path));
    await answerAll(tookMs);
  };
  for (let i = 0; i < 6; i++) {
    await round(5);
    clock.advance(2_000);
  }
  assert.equal(heard, ['start 0'], 'values now and then need one thread');
  for (let i = 0; i < 80; i++) await round(5);
  assert.equal(heard, ['start 0', 'start 1', 'start 2']);
  for (let i = 0; i < 4; i++) {
    clock.advance(20_000);
    await round(0);
  }
  assert.equal(heard.slice(3), ['end 2', 'end 1']);
});

const group = { volume: 1, position: 0, memory: new Uint8Array(), pieces: new Uint32Array() };

test('appends to one drive share a task, and each has its own outcome', async () => {
  const { threads, answerAll } = played();
  const store = threads.use(6);
  void store.run('probe', argumentFor('/busy'));
  const drives = {
    '/a': 'x',
    '/bad': 'x',
    '/other': 'y',
    '/b': 'x',
    '/busy': 'x',
    '/own': undefined,
  };
  const [a, bad, , b] = Object.entries(drives).map(([path, drive]) =>
    store
      .run('append', { ...argumentFor(path), group, drive })
      .catch((error) => faultOf(error).kind),
  );
  assert.equal(await answerAll(1), [
    '0 probe /busy moved',
    '0 append-together /a,/bad,/b,/busy moved',
    '0 append /other moved',
    '0 append /own moved',
  ]);
  assert.equal(await Promise.all([a, bad, b]), ['/a', 'broken', '/b']);
});

test('appends to a hung drive hold one thread, and other drives get another', async () => {
  const { threads, clock, running, answerAll } = played();
  const store = threads.use(1);
  void store.run('probe', argumentFor('/a'));
  await answerAll(1);
  for (const path of ['/x1', '/x2', '/y1', '/y2']) {
    void store.run('append', { ...argumentFor(path), group, drive: path[1] });
  }
  await settled();
  clock.advance(limits.hungCallMs);
  assert.equal(
    running.map(({ what }) => what),
    ['0 append-together /x1,/x2 moved', '1 append-together /y1,/y2 moved'],
  );
});

test('occasional values on six slow drives soon wait for two syncs in a row', async () => {
  const { threads, clock, answerAll } = played();
  const store = threads.use(6);
  let tookMs = 0;
  for (let value = 0; value < 20; value++) {
    for (const path of 'abcdef') void store.run('append', { ...argumentFor(path), group });
    const beganMs = clock.monotonicMs();
    await answerAll(20);
    tookMs = clock.monotonicMs() - beganMs;
    clock.advance(300);
  }
  assert.ok(tookMs <= 2 * 20, `${tookMs} ms`);
});

test('closing waits for the tasks of the store, and leaves none of its files open', async () => {
  const { threads, answerAll, running } = played();
  const [one, other] = [threads.use(6), threads.use(6)];
  void one.run('probe', argumentFor('/a'));
  let isClosed = false;
  const close = one.close().then(() => {
    isClosed = true;
  });
  await settled();
  assert.not(isClosed);
  assert.equal(await answerAll(1), ['0 probe /a moved', '0 close-files /a']);
  await close;
  assert.is(await one.run('probe', argumentFor('/a')).catch(codeOf), 'THEMIS_CLOSED');
  void other.run('probe', argumentFor('/b'));
  await settled();
  assert.is(running.length, 1);
});

test.run();
