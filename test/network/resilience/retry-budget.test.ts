/** The budget bounds retries in every window, and the delays before them are spread. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RetryBudget } from '../../../src/network/resilience/call-policy.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { retryDelayMs, seededRandom } from '../../../src/runtime/io/index.ts';
import { ManualClock } from '../../doubles/index.ts';
import * as fc from '../../fixtures/properties.ts';

test('a quiet client has a reserve, a busy one a tenth of its calls', () => {
  for (const [calls, extras] of [
    [0, 10],
    [1, 10],
    [100, 20],
    [10_000, 1_010],
  ] as const) {
    const budget = new RetryBudget(new ManualClock());
    for (let i = 0; i < calls; i++) budget.countCall();
    let taken = 0;
    while (budget.take()) taken++;
    assert.is(taken, extras, `${calls} calls`);
  }
});

test('the budget of a window comes back when the window has passed', () => {
  const clock = new ManualClock();
  const budget = new RetryBudget(clock);
  for (let i = 0; i < limits.retryReserve; i++) assert.ok(budget.take());
  assert.not(budget.take());
  clock.advance(limits.retryWindowMs - 1);
  assert.not(budget.take());
  clock.advance(1);
  assert.ok(budget.take());
});

test('whatever happens, no window has more than its share', async () => {
  const step = fc.record({ passMs: fc.nat(3_000), calls: fc.nat(50), wanted: fc.nat(20) });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const clock = new ManualClock();
      const budget = new RetryBudget(clock);
      const calls: number[] = [];
      const extras: number[] = [];
      for (const { passMs, calls: count, wanted } of steps) {
        clock.advance(passMs);
        const nowMs = clock.monotonicMs();
        for (let i = 0; i < count; i++) {
          budget.countCall();
          calls.push(nowMs);
        }
        for (let i = 0; i < wanted; i++) if (budget.take()) extras.push(nowMs);
        const within = (times: number[]): number => {
          // The oldest slot is emptied as a whole.
          const slotMs = limits.retryWindowMs / limits.retryWindowSlots;
          const from = (Math.floor(nowMs / slotMs) + 1) * slotMs - limits.retryWindowMs;
          return times.filter((ms) => ms >= from).length;
        };
        const tookSome = extras.at(-1) === nowMs;
        const most = limits.retryReserve + (limits.retryPercent * within(calls)) / 100;
        assert.ok(!tookSome || within(extras) <= most, `${within(extras)} of ${most}`);
      }
    }),
  );
});

test('delays are spread from nothing to a bound that doubles', () => {
  const random = seededRandom(1).stream('delays');
  for (const [retry, most] of [
    [0, 100],
    [1, 200],
    [2, 400],
    [20, 10_000],
  ] as const) {
    const delays = Array.from({ length: 1_000 }, () => retryDelayMs(random, retry));
    assert.ok(Math.max(...delays) < most && Math.max(...delays) > 0.95 * most);
    assert.ok(Math.min(...delays) >= 0 && Math.min(...delays) < 0.05 * most);
  }
});

test.run();
