/** The contract of timers, for those of Node and those of the manual clock. */

import { spawnSync } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeClock, nodeTimers } from '../../../../src/runtime/io/index.ts';
import { timersContract } from '../../../contract/timers.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

timersContract(test, 'node', () => {
  const passUntil = async (done: Promise<void>): Promise<void> => {
    // Timers under test keep no process alive, so something else has to.
    const keepAlive = setInterval(() => undefined, 1_000);
    await done.finally(() => clearInterval(keepAlive));
  };
  return { clock: nodeClock(), timers: nodeTimers(), passUntil };
});

test('waiting timers let the process end', () => {
  const module = new URL('../../../../src/runtime/io/index.ts', import.meta.url).href;
  const source = `
    import { nodeTimers } from '${module}';
    nodeTimers().after(60_000, () => console.log('fired'));
    nodeTimers().every(60_000, () => console.log('fired'));
  `;
  const arguments_ = ['--input-type=module', '--eval', source];
  // A process that waited for its timers would be killed here, and have no exit status.
  const ended = spawnSync(process.execPath, arguments_, { timeout: 30_000, encoding: 'utf8' });
  assert.is(ended.status, 0, ended.stderr);
  assert.is(ended.stdout, '');
});

timersContract(test, 'memory', () => {
  const clock = new ManualClock();
  const passUntil = async (done: Promise<void>): Promise<void> => {
    let settled = false;
    const noted = done.then(() => {
      settled = true;
    });
    while (!settled) {
      clock.advance(1);
      await Promise.resolve();
    }
    await noted;
  };
  return { clock, timers: memoryTimers(clock), passUntil };
});

test('every() keeps its rhythm over one long advance', () => {
  const clock = new ManualClock();
  const times: number[] = [];
  const handle = memoryTimers(clock).every(10, () => times.push(clock.monotonicMs()));
  clock.advance(35);
  assert.equal(times, [10, 20, 30]);
  handle.cancel();
  clock.advance(100);
  assert.is(times.length, 3);
  assert.is(clock.nextAlarmMs(), null);
});

test('a delay of zero fires at the next advance, not at once', () => {
  const clock = new ManualClock();
  let fired = false;
  memoryTimers(clock).after(0, () => {
    fired = true;
  });
  assert.is(fired, false);
  clock.advance(0);
  assert.is(fired, true);
});

test.run();
