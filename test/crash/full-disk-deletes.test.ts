/** Deleting on small disks that are full; `npm run sweep -- emptied-disks` has more of them. */
// long: it fills and empties real disks
// real-time: btrfs frees the space of deleted files in the background
import { test } from 'uvu';
import { fillAndEmpty, type ValueKind } from './emptied-disk.ts';
import { type DiskKind, withSmallDisk } from './small-disk.ts';

const disks: readonly (readonly [DiskKind, number, ValueKind])[] = [
  ['tmpfs', 100, 'small'],
  ['btrfs', 200, 'small'],
];
for (const [kind, mebibytes, values] of disks) {
  const name = `deleting makes room on a full disk (${values} values, ${kind})`;
  test(name, async () => {
    const isDone = await withSmallDisk(kind, mebibytes, (mount) => fillAndEmpty(mount, values));
    if (!isDone) console.log(`skip: ${name}: needs the right to mount, and mkfs`);
  });
}

test.run();
