/** Jobs and queries right after a call see its effect, and hand out nothing of the store's own. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { MiB } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

test('a scrub reads the large value that was just written', async () => {
  const db = await open(temporaryFolder(), { segmentBytes: 8 * MiB });
  try {
    for (const count of [1, 2, 3]) {
      await db.put(`film ${count}`, 'v'.repeat(2 * MiB));
      assert.is((await db.scrub()).documentsScanned, count);
    }
  } finally {
    await db.close();
  }
});

test('an event that its reader changes stays as it was in the store', async () => {
  const db = await open(temporaryFolder(), { segmentBytes: 8 * MiB });
  try {
    await db.put('a', 'v');
    await db.clear();
    const before = JSON.stringify(await db.events());
    for (const event of await db.events()) Object.assign(event, { message: 'changed' });
    assert.match(before, 'keys cleared');
    assert.is(JSON.stringify(await db.events()), before);
  } finally {
    await db.close();
  }
});

test.run();
