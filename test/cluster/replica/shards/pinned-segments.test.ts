/** How often a node's log makes a replica link its tables, by the size of its state. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { watchPinnedSegments } from '../../../../src/cluster/replica/shards/pinned-segments.js';
import { GiB, MiB } from '../../../../src/runtime/base/index.js';
import { limits } from '../../../../src/runtime/config/index.js';
import { SealedSegments } from '../../../../src/storage/wal/sealed-segments.js';
import { Checkpoint } from '../../../../src/store/core/index.js';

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
    hosted: (group) => groups[group] as never,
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
    watchPinnedSegments({ log, timers, logSegmentsMax: 16, linkedSegmentsMax: 1 } as never, {
      hosted: () => ({ listener: { linksWanted: () => (isLinked = true) } }) as never,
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

test.run();
