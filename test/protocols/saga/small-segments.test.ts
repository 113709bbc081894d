/** Sagas in a log whose segments are smaller than the longest record of a saga. */
// real-time: replicas elect leaders by the real clock
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.js';
import { KiB } from '../../../src/runtime/base/index.js';
import { codeOfFailure } from '../../fixtures/failures.js';
import { temporaryFolder } from '../../fixtures/temporary-folder.js';

test('a result that does not fit the log fails its step, or parks after the pivot', async () => {
  const db = await open(temporaryFolder(), { replicas: 3, segmentBytes: 128 * KiB });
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
