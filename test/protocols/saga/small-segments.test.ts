/** Sagas in a log whose segments are smaller than the longest record of a saga. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { opened, Themis } from '../../../src/api/database/index.ts';
import { KiB } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { codeOfFailure } from '../../fixtures/failures.ts';
import { virtualClock } from '../../fixtures/virtual-runtime.ts';
import { clusterOptions, newDisk, openOnDisk } from '../../worlds/embedded.ts';

test.after(keepProcessAlive());

test('a result that does not fit the log fails its step, or parks after the pivot', async () => {
  const open = () => openOnDisk(newDisk(), clusterOptions({ segmentBytes: 128 * KiB }));
  const db = await opened(new Themis('/cluster', { replicas: 3 }, open, virtualClock));
  try {
    for (const [isPivot, code] of [
      [false, 'THEMIS_SAGA_COMPENSATED'],
      [true, 'THEMIS_SAGA_PARKED'],
    ] as const) {
      let calls = 0;
      const run = () => `${++calls}`.repeat(200 * KiB);
      db.registerSaga(code, { steps: [{ name: 'long', isPivot, run }] });
      assert.equal([await codeOfFailure(db.saga(code, null, { id: code })), calls], [code, 1]);
    }
  } finally {
    await db.close();
  }
});

test.run();
