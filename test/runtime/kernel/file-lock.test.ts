/** Which configurations lock through the addon. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadFileLock } from '../../../src/runtime/kernel/load-calls.js';
import { addonFile } from './addon-file.js';

test('the addon locks files on Linux, unless a kernel is forced that leaves it alone', () => {
  const isThere = addonFile !== null && process.platform === 'linux';
  for (const force of [undefined, 'addon']) assert.is(loadFileLock(force) !== null, isThere);
  for (const force of ['portable', 'naive']) assert.is(loadFileLock(force), null);
});

test('arguments that are none are refused', () => {
  const lock = loadFileLock(undefined) as ((...args: unknown[]) => number) | null;
  if (lock === null) return;
  for (const args of [[], [-1, true], [1.5, true], ['1', true], [1, 'yes'], [2 ** 40, true]]) {
    assert.throws(() => lock(...args), /fileLock takes/);
  }
});

test.run();
