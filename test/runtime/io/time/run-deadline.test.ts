/** Deadlines of which a standstill of the process takes little. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { Timers } from '../../../../src/runtime/io/index.ts';
import { RunDeadline } from '../../../../src/runtime/io/time/run-deadline.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

function deadlineOf(delayMs: number, timers?: Timers) {
  const clock = new ManualClock();
  let passed = 0;
  const deadline = new RunDeadline(timers ?? memoryTimers(clock), delayMs, () => passed++);
  return { clock, deadline, passed: () => passed };
}

test('it passes once, after its time', () => {
  const { clock, deadline, passed } = deadlineOf(1_100);
  clock.advance(1_099);
  assert.equal([deadline.isPassed, passed()], [false, 0]);
  clock.advance(1);
  clock.advance(10_000);
  assert.equal([deadline.isPassed, passed()], [true, 1]);
});

test('one that is cancelled never passes', () => {
  const { clock, deadline, passed } = deadlineOf(1_100);
  clock.advance(600);
  deadline.cancel();
  clock.advance(10_000);
  assert.equal([deadline.isPassed, passed()], [false, 0]);
});

test('a process that stood still for long has most of its time left', () => {
  const due: (() => void)[] = [];
  const after: Timers['after'] = (_delayMs, callback) => {
    due.push(callback);
    return { cancel: () => undefined };
  };
  const { deadline } = deadlineOf(10_000, { after, every: after, defer: setImmediate });
  // Whatever was due during the standstill fires once when the process goes on.
  due.shift()?.();
  assert.is(deadline.isPassed, false);
  for (let i = 0; i < 38; i++) due.shift()?.();
  assert.is(deadline.isPassed, false);
  due.shift()?.();
  assert.is(deadline.isPassed, true);
});

test.run();
