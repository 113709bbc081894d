/** A transaction or a conditional write that never ends does not keep its database open. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RunningCalls } from '../../../src/api/level/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { drainStalledMs, OrderedWrites } from '../../../src/store/writes/ordered-writes.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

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

test('a conditional write without an answer delays the close by drainStalledMs', async () => {
  const clock = new ManualClock();
  const writes = new OrderedWrites({ timers: memoryTimers(clock), flush: () => null });
  const operations = [{ type: 'del', key: Buffer.from('key') }] as const;
  void writes.writeIf({ operations }, () => new Promise(() => undefined));
  let isDrained = false;
  void writes
    .drain()
    .then(() => writes.whenSent())
    .then(() => {
      isDrained = true;
    });
  for (const ms of [drainStalledMs - 1, 1]) {
    clock.advance(ms);
    await new Promise(setImmediate);
    assert.is(isDrained, ms === 1);
  }
});

test('a close waits for the write of a module for as long as it advances', async () => {
  const clock = new ManualClock();
  const timers = memoryTimers(clock);
  const calls = new RunningCalls(timers);
  const writes = new OrderedWrites({ timers, flush: () => null });
  writes.reserve({}, 0);
  void calls.begin(() => new Promise(() => undefined));
  let closes = 0;
  void calls.close(
    async () => void closes++,
    () => writes.drain(),
  );
  for (const advances of [true, true, true, false]) {
    if (advances) writes.progressed();
    clock.advance(drainStalledMs);
    await new Promise(setImmediate);
    assert.is(closes, advances ? 0 : 1);
  }
});

test.run();
