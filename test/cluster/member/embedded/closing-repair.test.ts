/** The nodes of a store close one after the other, which is no loss of fragments. */
// real-time: only real files take long enough to close
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { codeOf, KiB } from '../../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

test('a close during a repair and a scrub warns of no large value', async () => {
  const folder = temporaryFolder();
  for (const steps of [0, 3, 10, 30, 100]) {
    const events: string[] = [];
    const db = await open(folder, {
      replicas: 3,
      shards: 4,
      inlineBytesMax: 4 * KiB,
      onEvent: ({ event }) => events.push(event),
    });
    for (const key of 'abcdefgh') await db.put(key, key.repeat(8 * KiB));
    const jobs = [db.repair(), db.scrub()].map((job) => job.catch(codeOf));
    for (let step = 0; step < steps; step++) await setImmediate();
    events.length = 0;
    await db.close();
    await Promise.all(jobs);
    assert.not(events.includes('value unreadable'), `after ${steps} steps`);
  }
});

test.run();
