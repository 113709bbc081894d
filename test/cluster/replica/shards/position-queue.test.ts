/** Positions by index: taken in order, dropped, and more than fit at first. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { PositionQueue } from '../../../../src/cluster/replica/shards/shard-log.js';

test('what was pushed is found by its index, also after the queue has grown', () => {
  const queue = new PositionQueue(10);
  for (let i = 0; i < 3_000; i++) queue.push(i * 2);
  assert.is(queue.takeUpTo(10), 0);
  assert.is(queue.takeUpTo(2_010), 4_000);
  for (let i = 0; i < 2_000; i++) queue.push(7);
  assert.is(queue.takeUpTo(5_009), 7);
});

test('what is cleared is gone, and the next index is the given one', () => {
  const queue = new PositionQueue(1);
  queue.push(4);
  queue.clear(20);
  queue.push(9);
  assert.is(queue.takeUpTo(20), 9);
});

test.run();
