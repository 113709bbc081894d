/** Periods of whole seconds meet on the wall clock, and none differs by more than a tenth. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { alignedTimers, seededRandom } from '../../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const random = seededRandom(1).stream('timers');

function firings(periodMs: number, startMs: number, busyShare = 0.01): number[] {
  const clock = new ManualClock();
  const wallMs = () => startMs + clock.monotonicMs();
  const times = [wallMs()];
  const busyMs = () => busyShare * clock.monotonicMs();
  const timers = alignedTimers(memoryTimers(clock), { wallMs }, busyMs, random);
  const timer = timers.every(periodMs, () => {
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

test('timers of a busy loop that start together fire apart, and keep their period', () => {
  const all = Array.from({ length: 4 }, () => firings(1_000, 0, 0.3));
  assert.is(new Set(all.map((times) => times.at(-1))).size, all.length);
  for (const times of all) assert.is(Number(times.at(-1)) - Number(times.at(-2)), 1_000);
});

test('other periods keep their phase', () => {
  for (const periodMs of [50, 1_500, 30_000]) {
    assert.is(Number(firings(periodMs, 20).at(-1)) % periodMs, 20);
  }
});

test.run();
