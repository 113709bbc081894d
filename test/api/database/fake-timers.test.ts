/** A store works on while a test runner fakes every global that waits, and ends by itself. */
import { mock } from 'node:test';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open } from '../../../src/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

test('writes, reads and close need no global timer', async () => {
  const db = await open(temporaryFolder());
  const microtask = mock.method(globalThis, 'queueMicrotask', () => undefined);
  mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'setImmediate'] });
  try {
    const keys = Array.from({ length: 300 }, (_, i) => `key ${i}`);
    await Promise.all(keys.map((key) => db.put(key, key)));
    await db.put('large', 'x'.repeat(100_000));
    assert.equal(await db.getMany(keys), keys);
    assert.is((await db.get('large'))?.length, 100_000);
    await db.close();
  } finally {
    mock.timers.reset();
    microtask.mock.restore();
  }
});

test('update keeps the time of a value under a clock that begins in 1970', async () => {
  const db = await open(temporaryFolder());
  mock.timers.enable({ apis: ['Date'] });
  try {
    await db.put('a', '1', { ttlMs: 60_000 });
    await db.update('a', () => '2');
    assert.is((await db.getEntry('a'))?.expiresMs, 60_000);
  } finally {
    mock.timers.reset();
    await db.close();
  }
});

test.run();
