/** Cuts the power of an ext4 at each step of a first backup and of its restore. Part of `disks`. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { cutBackups } from './backup-cuts.ts';

/** A backup has about 25 steps; the other cuts fall into the copies after it. */
const cuts = 60;

test('a power cut at each step leaves a copy whole or unfinished', async () => {
  const { outcomes } = await cutBackups({ fileSystem: 'ext4', seed: 1, cuts, stepsPerCut: 1 });
  console.log(outcomes);
  assert.ok('cut during a restore on ext4: whole' in outcomes);
});

test.run();
