/** When a silent leader's replicas are asked for another one. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type LoadLimit, SilenceWatch } from '../../../src/network/resilience/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { BusyLoop } from './busy-loop.ts';

test('silence is reported every 100 ms for as long as an election takes, then rarely', () => {
  const clock = new ManualClock();
  const queue = { open: 1, answers: 0, usualMs: 1 } as LoadLimit;
  const reports: number[] = [];
  const time = { clock, timers: memoryTimers(clock) };
  new SilenceWatch(time, [queue], (silentMs) => reports.push(silentMs)).start();
  clock.advance(6_000);
  const polls = Array.from({ length: 23 }, (_, at) => 100 * (at + 1));
  assert.equal(reports, [...polls, 2_500, 2_800, 3_200, 3_800, 4_700]);
});

test('a busy process first gets the turns to send a call and read its answer', async () => {
  const loop = new BusyLoop();
  const reports: number[] = [];
  const queue = { open: 1, answers: 0, usualMs: 1 };
  new SilenceWatch(loop, [queue], (silentMs) => reports.push(silentMs)).start();
  await loop.run(5, 1_100);
  assert.equal(reports, []);
  await loop.run(1, 1_100);
  assert.equal(reports, [100]);
});

test.run();
