/** Turns at a leader, as clients of every release ask for them. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { KeyLocks } from '../../../src/protocols/transaction/common/key-locks.ts';
import { LeaderTurns } from '../../../src/protocols/transaction/participant/leader-turns.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';

test('turns for different keys follow each other only in a sublevel in braces', async () => {
  for (const [sublevel, grantedAtOnce] of [
    ['!outbox!', 2],
    ['!{outbox}!', 1],
  ] as const) {
    const turns = new LeaderTurns(new KeyLocks(), nodeTimers(), () => 0);
    let granted = 0;
    const asked = ['a', 'b'].map((key) => {
      return turns.take({ keys: [sublevel + key], spans: [] }).finally(() => granted++);
    });
    await new Promise(setImmediate);
    assert.is(granted, grantedAtOnce, sublevel);
    for (const ticket of asked) turns.leave(await ticket);
  }
});

test.run();
