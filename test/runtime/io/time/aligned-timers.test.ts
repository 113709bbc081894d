/** Periods of whole seconds meet on the wall clock, and none differs by more than a tenth. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { alignedTimers } from '../../../../src/runtime/io/index.js';
import { ManualClock, memoryTimers } from '../../../doubles/index.js';

function firings(periodMs: number, startMs: number): number[] {
  const clock = new ManualClock();
  const wallMs = () => startMs + clock.monotonicMs();
  const times = [wallMs()];
  const timer = alignedTimers(memoryTimers(clock), { wallMs }).every(periodMs, () => {
    if (times.push(wallMs()) === 10) timer.cancel();
  });
  for (let ms = 0; ms < 20 * periodMs; ms += 10) clock.advance(10);
  return times;
}

test('timers that start apart fire together, until they are cancelled', () => {
  for (const periodMs of [1_000, 5_000]) {
    for (const startMs of [0, 130, 500, 2_500, 4_990]) {
      const times = firings(periodMs, startMs);
      assert.equal([times.length, Number(times.at(-1)) % periodMs], [10, 0]);
      const gaps = times.slice(1).map((ms, at) => ms - Number(times[at]));
      assert.ok(
        gaps.every((ms) => Math.abs(ms - periodMs) <= periodMs / 10),
        `${gaps}`,
      );
    }
  }
});

test('other periods keep their phase', () => {
  for (const periodMs of [50, 1_500, 30_000]) {
    assert.is(Number(firings(periodMs, 20).at(-1)) % periodMs, 20);
  }
});

test.run();
