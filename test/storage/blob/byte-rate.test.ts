/** The limit of a rate, which users set for backups and restores. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { nodeClock, nodeTimers } from '../../../src/runtime/io/index.js';
import { ByteRate } from '../../../src/storage/blob/byte-rate.js';

test('a wait that is too long for a timer lasts until it is released', async () => {
  const rate = new ByteRate(nodeClock(), nodeTimers());
  const taken = rate.take(2 ** 20, 0.25).then(() => 'taken');
  assert.is(await Promise.race([taken, new Promise(setImmediate).then(() => 'waits')]), 'waits');
  rate.release();
  assert.is(await taken, 'taken');
});

test.run();
