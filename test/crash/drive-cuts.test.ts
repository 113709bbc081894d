/** Power cuts on real file systems, in small; `npm run sweep -- power-cuts` tries more. */
// long: it cuts the power of real file systems
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { type FileSystemKind, missingFor } from '../drives/disk.ts';
import { cutBackups } from './backup-cuts.ts';
import { cutDrives, type WritersName } from './drive-cuts.ts';

const cases: readonly (readonly [FileSystemKind, WritersName, cuts: number])[] = [
  ['ext4', 'logs', 2],
  ['ext4', 'full', 2],
  ['ext4', 'links', 4],
  ['ext4', 'closes', 4],
  ['xfs', 'logs', 1],
  ['btrfs', 'replicas', 1],
];

function testOn(fileSystem: FileSystemKind, title: string, run: () => Promise<void>): void {
  test(title, async () => {
    const missing = missingFor(fileSystem);
    if (missing === null) await run();
    else console.log(`skip: ${title}: needs ${missing}`);
  });
}

for (const [fileSystem, writers, cuts] of cases) {
  testOn(fileSystem, `a power cut on ${fileSystem} loses nothing: ${writers}`, async () => {
    const { states } = await cutDrives({ fileSystem, writers, seed: 1, lives: 1, cuts });
    assert.is(states, cuts);
  });
}

testOn('ext4', 'a power cut leaves copies of a store whole or unfinished', async () => {
  const { states } = await cutBackups({ fileSystem: 'ext4', seed: 1, cuts: 1 });
  assert.is(states, 1);
});

test.run();
