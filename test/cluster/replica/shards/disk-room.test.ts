/** On disks that others fill, the rest of the log is kept for elections. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { DiskRoom } from '../../../../src/cluster/replica/shards/disk-room.js';
import { watchPinnedSegments } from '../../../../src/cluster/replica/shards/pinned-segments.js';
import { isThemisError, KiB } from '../../../../src/runtime/base/index.js';

/** Node 1 of three, whose disks are all full. */
function fullRoom() {
  const log = { isFull: true, isExhausted: false, onFull: () => undefined };
  const peers = {
    fullNodes: new Set([2, 3]),
    exhaustedNodes: new Set<number>(),
    rounds: 0,
    round: async () => void peers.rounds++,
  };
  const checks: (() => void)[] = [];
  const room = new DiskRoom({
    node: 1,
    log,
    peers,
    timers: { every: (_ms: number, check: () => void) => checks.push(check), defer: () => null },
    groups: () => 2,
    membersOf: () => [1, 2, 3].map((node) => ({ node, role: 'voter' })),
    hears: () => true,
    relieve: () => undefined,
  } as never);
  log.onFull();
  return { room, log, peers, check: checks[0] as () => void };
}

test('a leader refuses deletes for a voter with an exhausted log, unless a quorum has room', () => {
  const { room, log, peers } = fullRoom();
  room.checkDeletes(1);
  peers.exhaustedNodes.add(3);
  assert.throws(
    () => room.checkDeletes(1),
    (error: unknown) => isThemisError(error, 'THEMIS_DISK_FULL') && /node 3\./.test(error.message),
  );
  log.isFull = false;
  peers.fullNodes.delete(2);
  room.checkDeletes(1);
});

test('a node tells the others at once that its log is exhausted', () => {
  const { log, peers, check } = fullRoom();
  check();
  assert.is(peers.rounds, 0);
  log.isExhausted = true;
  check();
  check();
  assert.is(peers.rounds, 1);
});

test('only a short journal is written again while the disk has no free space', async () => {
  const status = Promise.resolve({ pinning: [1], longSegments: 0 });
  const log = { isDry: false, appendedBytes: 0, status: () => status };
  const checks: (() => void)[] = [];
  const bounds: (number | undefined)[] = [];
  const timers = { every: (_ms: number, check: () => void) => checks.push(check) };
  watchPinnedSegments({ log, timers } as never, {
    hosted: () => ({ appends: 0 }) as never,
    rebase: (_group, bytesMax) => void bounds.push(bytesMax),
  });
  for (const isDry of [false, true]) {
    log.isDry = isDry;
    log.appendedBytes++;
    checks[0]?.();
    await status;
  }
  assert.equal(bounds, [undefined, 16 * KiB]);
});

test.run();
