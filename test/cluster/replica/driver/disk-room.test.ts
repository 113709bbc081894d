/** On disks that others fill, the rest of the log is kept for elections. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DiskRoom } from '../../../../src/cluster/replica/driver/disk-room.ts';
import { watchPinnedSegments } from '../../../../src/cluster/replica/driver/pinned-segments.ts';
import { isThemisError, KiB } from '../../../../src/runtime/base/index.ts';
import { type SpaceLevel, spaceLevels } from '../../../../src/storage/wal/index.ts';

/** Node 1 of three, whose disks are all full. */
function fullRoom() {
  const disk = { level: spaceLevels.deletesOnly as SpaceLevel };
  const peers = { fullNodes: new Set([2, 3]), exhaustedNodes: new Set<number>() };
  const room = new DiskRoom({
    node: 1,
    disk,
    peers,
    groups: () => 2,
    membersOf: () => [1, 2, 3].map((node) => ({ node, role: 'voter' })),
    hears: () => true,
  } as never);
  return { room, disk, peers };
}

test('a leader refuses deletes for a voter with an exhausted log, unless a quorum has room', () => {
  const { room, disk, peers } = fullRoom();
  room.checkDeletes(1);
  peers.exhaustedNodes.add(3);
  assert.throws(
    () => room.checkDeletes(1),
    (error: unknown) => isThemisError(error, 'THEMIS_DISK_FULL') && /node 3\./.test(error.message),
  );
  disk.level = spaceLevels.ok;
  peers.fullNodes.delete(2);
  room.checkDeletes(1);
});

test('only a short journal is written again while the disk has no free space', async () => {
  const status = Promise.resolve({ pinning: [1], pinnedBytes: new Map(), longSegments: 0 });
  const log = { spaceLevel: spaceLevels.ok as SpaceLevel, appendedBytes: 0, status: () => status };
  const checks: (() => void)[] = [];
  const bounds: (number | undefined)[] = [];
  const timers = { every: (_ms: number, check: () => void) => checks.push(check) };
  watchPinnedSegments({ log, timers } as never, {
    driven: () => ({ listener: {} }) as never,
    rebase: (_group, bytesMax) => {
      bounds.push(bytesMax);
      return false;
    },
  });
  for (const level of [spaceLevels.deletesOnly, spaceLevels.scarce]) {
    log.spaceLevel = level;
    log.appendedBytes++;
    checks[0]?.();
    await status;
  }
  assert.equal(bounds, [undefined, 16 * KiB]);
});

test.run();
