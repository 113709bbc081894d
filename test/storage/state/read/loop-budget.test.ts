/** Readers that wait for a turn of the event loop. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { LoopBudget } from '../../../../src/storage/state/read/loop-budget.ts';
import { SnapshotRange } from '../../../../src/storage/state/read/snapshot-range.ts';

for (const cost of [40, 600, 1_500]) {
  test(`64 readers of ranges at ${cost} units take turns, and overdraw no budget`, async () => {
    let hasTurned = false;
    const budget = new LoopBudget(async () => {
      hasTurned = await nextTurn(true);
    });
    const reads = Array.from({ length: 64 }, () => 0);
    let overdrawn = 0;
    const reader = async (_: number, at: number): Promise<void> => {
      for (let count = 0; Math.min(...reads) < 3; reads[at] = ++count) {
        // All readers begin in one tick.
        if (hasTurned && budget.isOverdrawn) overdrawn++;
        budget.charge(cost);
        await budget.pause();
      }
    };
    await Promise.all(reads.map(reader));
    assert.is(overdrawn, 0);
  });
}

test('readers that read no more all resume in the next turn', async () => {
  let turns = 0;
  const budget = new LoopBudget(() => nextTurn(turns++));
  const pauses = Array.from({ length: 100 }, () => {
    budget.charge(3_000);
    return budget.pause();
  });
  await Promise.all(pauses);
  assert.is(turns, 1);
});

test('readers that a thread has answered resume in groups, too', async () => {
  const budget = new LoopBudget(() => nextTurn());
  const iterator = { nextPacked: async () => Buffer.alloc(128 * 600) };
  const snapshot = { iterate: () => iterator } as never;
  let overdrawn = 0;
  const reader = async (): Promise<void> => {
    await nextTurn();
    await new SnapshotRange(snapshot, {} as never, budget).inThread(100);
    if (budget.isOverdrawn) overdrawn++;
    budget.charge(600);
    await budget.pause();
  };
  await Promise.all(Array.from({ length: 64 }, reader));
  assert.is(overdrawn, 0);
});

test.run();
