/** Which configurations lock through the addon. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { loadFileLock } from '../../../src/runtime/kernel/load-calls.ts';
import { hasAddon, testAddon } from '../../fixtures/addon.ts';
import { testIf } from '../../runner/skip.ts';

testAddon('the addon locks files on Linux, unless a kernel is forced that leaves it alone', () => {
  const isThere = process.platform === 'linux';
  for (const force of [undefined, 'addon']) assert.is(loadFileLock(force) !== null, isThere);
  for (const force of ['portable', 'naive']) assert.is(loadFileLock(force), null);
});

const onLinux = testIf(hasAddon && process.platform === 'linux', 'the addon and Linux');

onLinux('arguments that are none are refused', () => {
  const lock = loadFileLock(undefined) as (...args: unknown[]) => number;
  for (const args of [[], [-1, true], [1.5, true], ['1', true], [1, 'yes'], [2 ** 40, true]]) {
    assert.throws(() => lock(...args), /fileLock takes/);
  }
});

test.run();
