/** Free space below a real quota: that of a btrfs subvolume, where this machine can mount one. */
import { dirname } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB } from '../../../src/runtime/base/index.ts';
import { loadFileSystem } from '../../../src/runtime/kernel/load-calls.ts';
import { withSmallDisk } from '../../crash/small-disk.ts';
import { testAddon } from '../../fixtures/addon.ts';

const name = 'a subvolume has the space that its quota leaves';

testAddon(name, async () => {
  const isDone = await withSmallDisk('quota', 100, async (limited) => {
    const files = loadFileSystem(undefined);
    const { freeBytes, totalBytes } = files.space(limited);
    assert.is(totalBytes, 100 * MiB);
    assert.ok(freeBytes > 99 * MiB && freeBytes <= 100 * MiB, `${freeBytes}`);
    assert.ok(files.space(dirname(limited)).totalBytes > 100 * MiB, 'outside the subvolume');
    assert.ok(loadFileSystem('portable').space(limited).totalBytes > 100 * MiB);
  });
  if (!isDone) console.log(`skip: ${name}: needs the right to mount, and mkfs.btrfs`);
});

test.run();
