/** The driver of the state's thread, with the thread's words and events played by the test. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ThemisError } from '../../../../src/runtime/base/index.ts';
import { StateControl } from '../../../../src/storage/state/index.ts';
import { StateThreadDriver } from '../../../../src/store/core/apply/state-thread-driver.ts';
import { stateListenerOf } from '../../../../src/store/core/shard/store.ts';
import { ThreadPlayed, turns } from '../../../api/database/thread-played.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

function played() {
  const control = new StateControl();
  const thread = new ThreadPlayed();
  const clock = new ManualClock();
  const listener = stateListenerOf(() => undefined);
  const driver = new StateThreadDriver(thread.asThread, control, memoryTimers(clock), listener);
  return { control, thread, clock, driver };
}

test('a watch for what has happened already is answered at once, not within the call', async () => {
  const { control, thread, driver } = played();
  const seen = control.signal;
  control.publishApplied(8, 1);
  let changes = 0;
  driver.watch(seen, () => changes++);
  assert.is(changes, 0);
  await turns();
  assert.equal([changes, thread.references], [1, 0]);
});

test('the death of the thread is published as a failure, unless it is being closed', async () => {
  const death = new ThemisError('THEMIS_TASK_FAILED', 'exit code 3');
  const killed = played();
  killed.thread.onExit(death);
  assert.ok(killed.control.failed);
  assert.is(await killed.driver.failure(), death);
  const closing = played();
  const closed = closing.driver.close();
  closing.thread.onExit(death);
  await closed;
  assert.not(closing.control.failed);
});

test('wakes of one turn end one sleep', async () => {
  const { control, driver } = played();
  let wakes = 0;
  const wake = control.wake.bind(control);
  control.wake = () => {
    wakes++;
    wake();
  };
  for (let i = 0; i < 5; i++) driver.wake();
  await turns();
  assert.is(wakes, 1);
  driver.wake();
  await turns();
  assert.is(wakes, 2);
});

test.run();
