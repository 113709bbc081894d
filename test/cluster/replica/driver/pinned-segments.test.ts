/** How often a node's log makes a replica link its tables, by the size of its state. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { watchPinnedSegments } from '../../../../src/cluster/replica/driver/pinned-segments.ts';
import { GiB, MiB } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { SealedSegments } from '../../../../src/storage/wal/sealed-segments.ts';
import { Checkpoint } from '../../../../src/store/core/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';

const { segmentFileBytes } = limits;

/** The snapshots of each group while all of them write 4 GiB of log together. */
async function snapshotsOf(statesBytes: readonly number[], spaceLeft: number): Promise<number[]> {
  const sealed = new SealedSegments([]);
  const counts = statesBytes.map(() => 0);
  let sequence = 0;
  const groups = statesBytes.map((bytes, group) => {
    const snapshots = [{ kind: 'links', index: 1, bytes }];
    const checkpoint = new Checkpoint({ snapshots, spaceLeft: () => spaceLeft } as never);
    const take = (): void => {
      if (!sealed.pinnedBytes(1).has(group)) return;
      counts[group] = (counts[group] ?? 0) + 1;
      sealed.truncate(group, sequence);
      for (const _ of sealed.unneeded) sealed.removeOldest();
    };
    const pinnableBytes = checkpoint.linkedIntervalMin;
    return { listener: { pinnableBytes, linksWanted: take, compactionWanted: take } };
  });
  const status = async () => {
    const pinnedBytes = sealed.pinnedBytes(segmentFileBytes);
    const segments = sealed.count + 1;
    return { pinning: sealed.pinning(), pinnedBytes, segments, longSegments: segments };
  };
  const log = { spaceLevel: 0, appendedBytes: 0, status };
  let check = (): void => undefined;
  const timers = { every: (_ms: number, task: () => void) => (check = task) };
  watchPinnedSegments({ log, timers, logSegmentsMax: 16, linkedSegmentsMax: 1 } as never, {
    driven: (group) => groups[group] as never,
    rebase: () => false,
  });
  // The polls of the start.
  for (let poll = 0; poll < 20; poll++) check();
  while (log.appendedBytes < 4 * GiB) {
    sequence++;
    sealed.add({ sequence, lastIndexes: new Map(groups.map((_, group) => [group, sequence])) });
    log.appendedBytes += segmentFileBytes;
    check();
    await Promise.resolve();
  }
  return counts;
}

test('a replica links its tables once in a 64th of its own size, or once a segment', async () => {
  const counts = await snapshotsOf([100 * MiB, 4 * GiB, 32 * GiB], Number.POSITIVE_INFINITY);
  assert.equal(counts, [256, 64, 8]);
});

test('with little free space, a large replica lets the log take a 32nd of it', async () => {
  assert.equal(await snapshotsOf([32 * GiB], 2 * GiB), [64]);
});

test('links wait for five seconds after a start, unless it logs much', async () => {
  const firstPoll = async (appendedBytes: number): Promise<number> => {
    const pinnedBytes = new Map([[1, segmentFileBytes]]);
    const status = async () => ({ pinning: [1], pinnedBytes, segments: 2, longSegments: 2 });
    const log = { spaceLevel: 0, appendedBytes, status };
    let isLinked = false;
    let check = (): void => undefined;
    const timers = { every: (_ms: number, task: () => void) => (check = task) };
    const watched = { self: { node: 1 }, log, timers, clock: new ManualClock() };
    const replica = { membership: { members: [{ node: 1 }] } };
    watchPinnedSegments({ ...watched, logSegmentsMax: 16, linkedSegmentsMax: 1 } as never, {
      driven: () => ({ replica, listener: { linksWanted: () => (isLinked = true) } }) as never,
      rebase: () => false,
    });
    let polls = 0;
    for (; !isLinked && polls < 100; polls++) {
      check();
      await Promise.resolve();
    }
    return polls;
  };
  assert.equal([await firstPoll(MiB), await firstPoll(32 * MiB)], [20, 1]);
});

/** When each of three replicas links, after their logs have filled a segment at the same time. */
async function linkTimes(
  wallMs: number,
  bytesPerPoll: number,
  polls = Infinity,
): Promise<number[]> {
  const clock = new ManualClock(0, wallMs);
  const members = [{ node: 2 }, { node: 5 }, { node: 9 }];
  const pinnedBytes = new Map([[1, segmentFileBytes]]);
  const times = new Map<number, number>();
  const logs = members.map((self) => {
    const status = async () => {
      const segments = times.has(self.node) || clock.monotonicMs() <= limits.linkingPollMs ? 1 : 2;
      return { pinning: [1], pinnedBytes, segments, longSegments: segments };
    };
    const log = { spaceLevel: 0, appendedBytes: GiB, status };
    const listener = { linksWanted: () => times.set(self.node, clock.monotonicMs()) };
    const watched = { self, log, clock, timers: memoryTimers(clock) };
    watchPinnedSegments({ ...watched, logSegmentsMax: 16, linkedSegmentsMax: 1 } as never, {
      driven: () => ({ replica: { membership: { members } }, listener }) as never,
      rebase: () => false,
    });
    return log;
  });
  for (let poll = 0; poll < 40; poll++) {
    for (const log of poll < polls ? logs : []) log.appendedBytes += bytesPerPoll;
    clock.advance(limits.linkingPollMs);
    await new Promise(setImmediate);
  }
  assert.is(times.size, members.length);
  return [...times.values()].map((ms) => ms - 2 * limits.linkingPollMs);
}

test('under a steady load, the replicas of a group link one after another', async () => {
  for (let wallMs = 0; wallMs < 3 * limits.linkingTurnMs; wallMs += 70) {
    const [first = 0, second = 0, third = 0] = await linkTimes(wallMs, MiB / 2);
    assert.ok(Math.min(second - first, third - second) >= 2 * limits.linkingPollMs, `${wallMs}`);
    assert.ok(third < 3 * limits.linkingTurnMs, `${wallMs}`);
  }
});

test('a replica does not wait for its turn in a bulk load, nor once the log rests', async () => {
  assert.equal(await linkTimes(0, segmentFileBytes), [0, 0, 0]);
  assert.is(Math.max(...(await linkTimes(0, MiB, 2))), limits.linkingPollMs);
});

test.run();
