/** The queue of wishes against a plain map, in random order of calls. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { WakeQueue } from '../../../src/protocols/consensus/paxos-node.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';

test('whoever is due is woken once; wishes that were put off wait (seed 3)', () => {
  const random = seededRandom(3).stream('wakes');
  const queue = new WakeQueue<number>();
  const wishes = new Map<number, number>();
  let [nowMs, woken] = [0, 0];
  for (let i = 0; i < 20_000; i++) {
    const item = random.below(50);
    if (random.chance(0.05)) {
      wishes.delete(item);
      queue.forget(item);
    } else if (random.chance(0.6)) {
      const atMs = nowMs + random.below(100);
      wishes.set(item, atMs);
      queue.plan(item, atMs);
    } else {
      nowMs += random.below(10);
      const earliest = Math.min(Number.POSITIVE_INFINITY, ...wishes.values());
      assert.ok(queue.nextMs <= earliest, 'never too late');
      const due = queue.takeDue(nowMs, (one) => wishes.get(one) ?? Number.POSITIVE_INFINITY);
      const expected = [...wishes].filter(([, atMs]) => atMs <= nowMs).map(([one]) => one);
      assert.equal([...due].sort(), expected.sort());
      for (const one of due) wishes.delete(one);
      woken += due.length;
    }
    assert.ok(queue.size < 1000, 'wishes that were put off do not pile up');
  }
  assert.ok(woken > 1000);
});

test('who never wants to be woken is not in the queue', () => {
  const queue = new WakeQueue<string>();
  queue.plan('idle', Number.POSITIVE_INFINITY);
  assert.equal([queue.size, queue.nextMs], [0, Number.POSITIVE_INFINITY]);
});

test.run();
