/** How far a transfer is, in words. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { transferText } from '../../../src/tools/cli/common/transfer.js';

test('how far, how fast, and how long it will take', () => {
  const MiB = 2 ** 20;
  assert.is(transferText(MiB, 4 * MiB, 500), '1 MiB of 4 MiB  2 MiB/s  1.5 s left');
  assert.is(transferText(MiB, null, 500), '1 MiB  2 MiB/s');
  assert.is(transferText(0, 4 * MiB, 500), '0 B of 4 MiB  0 B/s');
});

test.run();
