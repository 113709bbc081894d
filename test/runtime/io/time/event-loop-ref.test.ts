/** A process lives as long as somebody waits, and hardly longer. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { EventLoopRef, lookMs } from '../../../../src/runtime/io/time/event-loop-ref.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

test('it holds once for many, looks now and then, and lets go when nobody waits', () => {
  const clock = new ManualClock();
  let waiting = 2;
  let held = 0;
  const loop = new EventLoopRef({
    timers: memoryTimers(clock),
    keepAlive: () => {
      held++;
      return () => held--;
    },
    isAsked: () => waiting > 0,
  });
  loop.keep();
  loop.keep();
  assert.is(held, 1);
  clock.advance(10 * lookMs);
  assert.is(held, 1);
  waiting = 0;
  clock.advance(lookMs);
  assert.is(held, 0);
  assert.is(clock.nextAlarmMs(), null, 'nothing is left behind');
  loop.keep();
  assert.is(held, 1);
  loop.release();
  loop.release();
  assert.is(held, 0);
});

test.run();
