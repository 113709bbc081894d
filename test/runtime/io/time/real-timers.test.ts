/** The store's timers go on while a test runner fakes the global ones, whichever came first. */
import { mock } from 'node:test';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { atEndOfTick, keepProcessAlive, nodeTimers } from '../../../../src/runtime/io/index.ts';

/** Fakes the way @sinonjs/fake-timers does: the clock keeps what it replaced. */
function fakeAsSinon(): () => void {
  const kept = globalThis.setTimeout;
  const clock = { _setTimeout: kept };
  Reflect.set(
    globalThis,
    'setTimeout',
    Object.assign(() => 0, { clock }),
  );
  return () => Reflect.set(globalThis, 'setTimeout', kept);
}

test('the end of a turn comes behind its microtasks, whoever asks for it', async () => {
  const order: string[] = [];
  const chain = async (): Promise<void> => {
    for (let i = 0; i < 10; i++) await null;
    order.push('chain');
  };
  for (const from of ['timer', 'microtask']) {
    await new Promise<void>((resolve) => {
      const ask = (): void => {
        atEndOfTick(() => {
          order.push(`end, asked by a ${from}`);
          resolve();
        });
        void chain();
      };
      setImmediate(from === 'timer' ? ask : () => queueMicrotask(ask));
    });
  }
  assert.equal(order, ['chain', 'end, asked by a timer', 'chain', 'end, asked by a microtask']);
});

test('timers that were faked after the import fire', async () => {
  mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'setImmediate'] });
  try {
    const release = keepProcessAlive();
    await new Promise<void>((resolve) => nodeTimers().after(1, resolve));
    release();
  } finally {
    mock.timers.reset();
  }
});

test('the real functions are found behind fakes that were there first', async () => {
  const real = globalThis.setTimeout;
  const restore = fakeAsSinon();
  try {
    const copy = new URL(
      '../../../../src/runtime/io/time/real-timers.ts?behind-fakes',
      import.meta.url,
    );
    const { setTimeout: found } = (await import(copy.href)) as { setTimeout: unknown };
    assert.is(found, real);
    assert.is.not(globalThis.setTimeout, real);
  } finally {
    restore();
  }
});

test('timers work although node:test mocked them before the import', async () => {
  mock.timers.enable();
  const copy = new URL('../../../../src/runtime/io/time/real-timers.ts?mocked', import.meta.url);
  const timers: Pick<
    typeof globalThis,
    `${'set' | 'clear'}${'Timeout' | 'Interval'}` | 'setImmediate'
  > = await import(copy.href);
  const check = async (): Promise<void> => {
    const fired: string[] = [];
    timers.clearTimeout(timers.setTimeout(() => fired.push('a cleared timer'), 1));
    await new Promise<void>((resolve) => timers.setImmediate(resolve));
    await new Promise<void>((resolve) => timers.setTimeout(resolve, 2));
    await new Promise<void>((resolve) => {
      const interval = timers.setInterval(() => {
        if (fired.push('interval') < 2) return;
        timers.clearInterval(interval);
        resolve();
      }, 1);
    });
    assert.equal(fired, ['interval', 'interval']);
  };
  await check().finally(() => mock.timers.reset());
  await check();
});

test.run();
