/** An owner that closes its store lets the streams of other handles end. */
// real-time: the handles talk through the folder's socket
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../../src/index.ts';
import { MiB } from '../../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

test('overlapping streams outlast the close of their owner', async () => {
  const folder = join(temporaryFolder(), 'store');
  const value = Buffer.alloc(3 * MiB, 'value');
  await using owner = await open<string, Buffer>(folder, { shared: true, valueEncoding: 'buffer' });
  await owner.put('large', value);
  await using db = await open(folder, { shared: true });
  let closing: Promise<void> | undefined;
  let isClosed = false;
  const read = async (): Promise<void> => {
    while (!isClosed) {
      assert.ok(value.equals(await buffer(db.getStream('large'))));
      closing ??= owner.close().finally(() => (isClosed = true));
    }
  };
  await Promise.all(Array.from({ length: 8 }, read));
  await closing;
});

test.run();
