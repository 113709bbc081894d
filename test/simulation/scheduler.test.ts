/** Virtual time: order, microtasks in between, and an end to going round in circles. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Scheduler } from './scheduler.ts';
import { atTask } from './simulation.ts';

test('things happen in the order of their time, then of being planned', () => {
  const scheduler = new Scheduler();
  const seen: string[] = [];
  for (const [i, at] of [5, 1, 3, 1, 5, 0].entries()) {
    scheduler.after(at, () => seen.push(`${at}#${i}@${scheduler.nowMs}`));
  }
  scheduler.run(4);
  assert.equal(seen, ['0#5@0', '1#1@1', '1#3@1', '3#2@3']);
  assert.is(scheduler.nowMs, 4);
  scheduler.run(10);
  assert.equal(seen.slice(4), ['5#0@5', '5#4@5']);
});

test('promises are settled before the next thing happens', async () => {
  const seen = await atTask(() => {
    const scheduler = new Scheduler();
    const order: string[] = [];
    scheduler.after(1, () => {
      order.push('first');
      void Promise.resolve()
        .then(() => order.push('its promise'))
        .then(() => order.push('and what follows'));
    });
    scheduler.after(1, () => order.push('second'));
    scheduler.run(2);
    return order;
  });
  assert.equal(seen, ['first', 'its promise', 'and what follows', 'second']);
});

test('who goes round in a circle at one time is told so', () => {
  const scheduler = new Scheduler();
  const again = (): void => {
    scheduler.after(0, again);
  };
  again();
  assert.throws(() => scheduler.run(1), /livelock/);
});

test.run();
