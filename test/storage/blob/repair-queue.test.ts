/** The order of repairs: least redundancy first, then age; what fails waits and blocks nobody. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { RepairQueue } from '../../../src/storage/blob/repair-queue.ts';
import * as fc from '../../fixtures/properties.ts';

interface Expected {
  spare: number;
  readonly since: number;
  readyAt: number;
  n: number;
  isTaken: boolean;
}

/** All that is ready, taken some at a time. */
function drain(queue: RepairQueue, nowMs: number, together = 3): number[] {
  const order: number[] = [];
  for (;;) {
    const taken = queue.take(nowMs, together);
    if (taken.length === 0) return order;
    for (const blob of taken) queue.done(blob);
    order.push(...taken);
  }
}

test('what can lose least is first, then what waits longest; what is lost is last', async () => {
  const rank = (spare: number): number => (spare < 0 ? 99 : spare);
  const entry = fc.record({ spare: fc.integer({ min: -1, max: 3 }), at: fc.nat(20) });
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 40 }), (entries) => {
      const queue = new RepairQueue();
      for (const [i, { spare, at }] of entries.entries()) queue.add(i, spare, at);
      const expected = entries
        .map(({ spare, at }, i) => ({ spare, at, i }))
        .sort((a, b) => rank(a.spare) - rank(b.spare) || a.at - b.at || a.i - b.i)
        .map(({ i }) => i);
      assert.equal(drain(queue, 20), expected);
      assert.is(queue.size, 0);
    }),
  );
});

test('a blob that is in line already is there once, and moves up when it gets worse', () => {
  const queue = new RepairQueue();
  queue.add(1, 2, 0);
  queue.add(2, 1, 0);
  queue.add(1, 0, 5);
  assert.is(queue.size, 2);
  assert.equal(drain(queue, 5), [1, 2]);
});

test('what fails is parked, ever longer, and never stops the others', () => {
  const queue = new RepairQueue();
  queue.add(1, 0, 0);
  queue.add(2, 1, 0);
  let now = 0;
  const waits: number[] = [];
  for (let i = 0; i < 9; i++) {
    assert.equal(queue.take(now, 1), [1], 'it has its turn again');
    queue.park(1, now);
    assert.equal(queue.take(now, 2), [2], 'the other one is next');
    const parkedAt = now;
    while (!queue.hasReady(now)) now += limits.repairRetryMs / 2;
    waits.push((now - parkedAt) / 60_000);
    queue.giveBack(2);
  }
  assert.equal(waits, [1, 2, 4, 8, 16, 32, 64, 64, 64]);
});

test('the order holds whatever was added, taken, given back, parked or done', async () => {
  const step = fc.record({
    kind: fc.constantFrom('add', 'add', 'take', 'give back', 'park', 'done', 'wait'),
    blob: fc.nat(9),
    spare: fc.integer({ min: -1, max: 2 }),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 120 }), (steps) => {
      const queue = new RepairQueue();
      const model = new Map<number, Expected>();
      const rank = ({ spare: left }: Expected): number => (left < 0 ? 99 : left);
      const inOrder = (nowMs: number): number[] =>
        [...model]
          .filter(([, { readyAt, isTaken }]) => readyAt <= nowMs && !isTaken)
          .sort(([a, x], [b, y]) => rank(x) - rank(y) || x.since - y.since || a - b)
          .map(([one]) => one);
      let now = 0;
      for (const { kind, blob, spare } of steps) {
        now += kind === 'wait' ? limits.repairRetryMs / 2 : 1;
        const known = model.get(blob);
        if (kind === 'add') {
          queue.add(blob, spare, now);
          if (known === undefined) {
            model.set(blob, { spare, since: now, readyAt: now, n: 0, isTaken: false });
          } else {
            if (spare < known.spare && spare >= 0) known.readyAt = Math.min(known.readyAt, now);
            known.spare = spare;
          }
        } else if (kind === 'take') {
          const first = inOrder(now).slice(0, 2);
          assert.equal(queue.take(now, 2), first);
          for (const one of first) must(model.get(one), 'it is in line').isTaken = true;
        } else if (kind === 'give back') {
          if (known?.isTaken !== true) continue;
          queue.giveBack(blob);
          known.isTaken = false;
        } else if (kind === 'park') {
          queue.park(blob, now);
          if (known !== undefined) {
            known.readyAt = now + limits.repairRetryMs * 2 ** Math.min(known.n, 6);
            known.n += 1;
            known.isTaken = false;
          }
        } else if (kind === 'done') {
          queue.done(blob);
          model.delete(blob);
        }
        assert.is(queue.hasReady(now), inOrder(now).length > 0);
        assert.is(queue.isTaken(blob), model.get(blob)?.isTaken === true);
        assert.is(queue.size, model.size);
      }
      assert.equal(queue.take(now, 99), inOrder(now));
    }),
  );
});

test('a change lets everything be tried at once; what runs is not taken twice', () => {
  const queue = new RepairQueue();
  queue.add(1, 0, 0);
  queue.park(1, 0);
  assert.not(queue.hasReady(10));
  queue.unpark(10);
  assert.ok(queue.hasReady(10));
  assert.equal(queue.take(10, 9), [1]);
  queue.unpark(20);
  assert.equal(queue.take(20, 9), []);
});

test('the queue is bounded; what does not fit is refused, not another dropped', () => {
  const queue = new RepairQueue();
  for (let i = 0; i < limits.repairQueueMax; i++) assert.ok(queue.add(i, 0, 0));
  assert.not(queue.add(limits.repairQueueMax, -1, 0));
  assert.ok(queue.add(5, -1, 0), 'what is in line may still get worse');
  assert.is(queue.size, limits.repairQueueMax);
});

test('blobs that only move leave half of the queue to incomplete ones', () => {
  const queue = new RepairQueue();
  for (let blob = 0; queue.admitsWhole(blob); blob++) assert.ok(queue.add(blob, 1, 0));
  assert.equal([queue.size, queue.admitsWhole(0)], [limits.repairQueueMax / 2, true]);
});

test.run();
