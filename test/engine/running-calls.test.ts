/** A transaction that never ends does not keep its database open. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../src/config/index.js';
import { RunningCalls } from '../../src/engine/running-calls.js';
import { ManualClock, memoryTimers } from '../doubles/index.js';

test('a callback that waits for the close delays it by closeStalledMs', async () => {
  const clock = new ManualClock();
  const calls = new RunningCalls(memoryTimers(clock));
  let closes = 0;
  const transaction = calls.begin(() => calls.close(async () => void closes++));
  for (const [ms, expected] of [
    [limits.closeStalledMs - 1, 0],
    [1, 1],
  ] as const) {
    clock.advance(ms);
    await new Promise(setImmediate);
    assert.is(closes, expected);
  }
  await transaction;
});

test.run();
