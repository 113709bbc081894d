/** The state's loop driven inline: turns, watchers and failures. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Deferred, isThemisError, ThemisError } from '../../../../src/runtime/base/index.ts';
import { StateControl, type StateLoop } from '../../../../src/storage/state/index.ts';
import { StateInlineDriver } from '../../../../src/store/core/apply/state-inline-driver.ts';
import { MemoryStores } from '../../../doubles/index.ts';

interface Scene {
  readonly driver: StateInlineDriver;
  readonly control: StateControl;
  /** Runs what was deferred, and what that defers, to the end. */
  readonly settle: () => Promise<void>;
}

async function scene(turn: () => Promise<boolean>): Promise<Scene> {
  const control = new StateControl();
  const deferred: (() => void)[] = [];
  const store = await new MemoryStores().open('/state');
  const loop = { turn } as StateLoop;
  const defer = (task: () => void): void => void deferred.push(task);
  const settle = async (): Promise<void> => {
    for (let task = deferred.shift(); task !== undefined; task = deferred.shift()) {
      task();
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { driver: new StateInlineDriver({ loop, store, control, defer }), control, settle };
}

test('who watches is called after a turn, or at once when the signal has changed', async () => {
  const { driver, control, settle } = await scene(async () => true);
  let called = 0;
  driver.watch(control.signal, () => called++);
  await settle();
  assert.is(called, 0);
  driver.wake();
  await settle();
  assert.is(called, 1);
  driver.watch(control.signal + 1, () => called++);
  await settle();
  assert.is(called, 2);
});

test('a turn that fails is told, and no other follows', async () => {
  let turns = 0;
  const cause = new ThemisError('THEMIS_STATE_CORRUPT', 'It rotted; reopen.');
  const { driver, control, settle } = await scene(async () => {
    turns++;
    throw cause;
  });
  let called = 0;
  driver.watch(control.signal, () => called++);
  driver.wake();
  await settle();
  assert.is(called, 1);
  assert.ok(control.failed);
  assert.is(await driver.failure(), cause);
  driver.wake();
  await settle();
  assert.is(turns, 1);
  await driver.close();
});

test('the last turn of a close does not overlap a turn that was scheduled before it', async () => {
  const write = new Deferred();
  let turns = 0;
  const { driver, settle } = await scene(async () => {
    turns++;
    await write.promise;
    return false;
  });
  driver.wake();
  const closed = driver.close();
  await settle();
  write.resolve();
  await closed;
  assert.is(turns, 1);
});

test('an error without a code gets one', async () => {
  const { driver, settle } = await scene(() => Promise.reject(new TypeError('bad')));
  driver.wake();
  await settle();
  assert.ok(isThemisError(await driver.failure(), 'THEMIS_TASK_FAILED'));
});

test.run();
