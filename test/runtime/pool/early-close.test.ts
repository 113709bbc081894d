/** Threads may be ended at any moment of their start. */
// real-time: real threads
import { setTimeout } from 'node:timers/promises';
import { test } from 'uvu';
import { ResidentThread, workerUrls } from '../../../src/runtime/pool/index.ts';

test('threads that are closed while they load do not take the process with them', async () => {
  for (let afterMs = 0; afterMs < 200; afterMs += 25) {
    const threads = [workerUrls.state, workerUrls.log, workerUrls.compute].map(
      (url) => new ResidentThread({ name: 'short-lived', url }),
    );
    await setTimeout(afterMs);
    await Promise.all(threads.map((thread) => thread.close()));
  }
});

test.run();
