/**
 * The threads of a real node under a steady load, and after it. The clock of the pools is manual,
 * and advances whenever the node reports its load.
 */
// own process: it replaces the clock of the process's pools, and counts all threads
import { once } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, startNode } from '../../../src/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { processThreadKeeper } from '../../../src/runtime/pool/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

/** The log's and the state's. */
const residentThreads = 2;

test('a loaded node starts no thread after half a minute; an idle one ends them', async () => {
  const clock = new ManualClock();
  const keeper = processThreadKeeper();
  const keep = keeper.keep.bind(keeper);
  let stepMs = 1_000;
  Object.assign(keeper, { clock, timers: memoryTimers(clock) });
  keeper.keep = () => {
    clock.advance(stepMs);
    keep();
  };
  const startsMs: number[] = [];
  const running = new Set<Worker>();
  process.on('worker', (worker) => {
    startsMs.push(clock.monotonicMs());
    running.add(worker);
    worker.once('exit', () => running.delete(worker));
  });

  const listen = '127.0.0.1:0';
  const node = await startNode({ directory: temporaryFolder(), certificates: null, listen });
  await node.whenReady();
  const db = await connect(node.address, { insecure: true });
  const putUntil = async (endMs: number, value: string): Promise<void> => {
    while (clock.monotonicMs() < endMs) {
      await Promise.all(Array.from({ length: 32 }, (_, index) => db.put(`key ${index}`, value)));
    }
  };
  try {
    await putUntil(30_000, 'short');
    const warm = [...startsMs];
    stepMs = limits.threadIdleMs - 1;
    await putUntil(90_000, 'short');
    // Only now does the log need spare segments, and the shards snapshots.
    for (let round = 0; round < 16; round++) {
      await Promise.all(Array.from({ length: 64 }, (_, n) => db.put(`${n}`, 'x'.repeat(40_000))));
    }
    await putUntil(clock.monotonicMs() + 30_000, 'short');
    assert.equal(startsMs, warm);
    assert.is(running.size, warm.length);

    stepMs = 0;
    while (running.size > residentThreads) {
      clock.advance(limits.threadIdleMs);
      const exits = [...running].map((worker) => once(worker, 'exit'));
      await Promise.race([...exits, new Promise((resolve) => setTimeout(resolve, 100))]);
    }
  } finally {
    await db.close();
    await node.stop();
  }
});

test.run();
