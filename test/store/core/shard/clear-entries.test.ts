/** A clear: when it reads only keys, and which keys it keeps. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { limits } from '../../../../src/runtime/config/index.ts';
import { MetricsArena } from '../../../../src/runtime/telemetry/index.ts';
import type { StoreEntry } from '../../../../src/storage/state/index.ts';
import { Committer } from '../../../../src/store/core/commit/committer.ts';
import { defineMetrics } from '../../../../src/store/core/metrics/metric-catalog.ts';
import { clearEntries } from '../../../../src/store/core/shard/clear-entries.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { LogInMemory } from '../log-in-memory.ts';

interface Scene {
  readonly reverse?: boolean;
  /** The key that is written while the second batch is read, or committed. */
  readonly whileRead?: string;
  readonly whileCommitted?: string;
  /** The state applies that write before the clear continues. */
  readonly isApplied?: boolean;
  readonly termIndex?: number;
  readonly changesLeader?: boolean;
}

/** Clears k1000 to k3999 after a mark at index 1. */
async function clear(scene: Scene): Promise<{ deleted: number; versionsRead: number }> {
  const { reverse = false, termIndex = 0 } = scene;
  const log = new LogInMemory();
  const committer = new Committer({
    log,
    timers: memoryTimers(new ManualClock()),
    commandBytesMax: limits.commandBytesMax,
    rejected: () => undefined,
    expiring: () => undefined,
  });
  const versions = new Map<string, number>();
  const write = (name: string | undefined): void => {
    if (name === undefined) return;
    void committer.put(Buffer.from(name), Buffer.from('later'));
    versions.set(name, log.proposedIndex);
    if (scene.isApplied) committer.pending.release(log.proposedIndex);
  };
  let versionsRead = 0;
  const newestVersions = async (keys: readonly Uint8Array[]): Promise<number[]> => {
    versionsRead += keys.length;
    return keys.map((key) => versions.get(`${key}`) ?? 1);
  };
  const transactionShard = {
    termIndex,
    get proposedVersion() {
      return log.proposedIndex;
    },
  };
  const store = { committer, reader: { newestVersions }, transactionShard, ballot: 1 };
  const entries = Array.from({ length: 3_000 }, (_, at): StoreEntry => {
    return [Buffer.from(`k${1_000 + at}`), Buffer.alloc(0)];
  });
  if (reverse) entries.reverse();
  const nextv = async (count: number): Promise<StoreEntry[]> => {
    if (entries.length === 2_000) {
      write(scene.whileRead);
      if (scene.changesLeader) store.ballot++;
    }
    return entries.splice(0, count);
  };
  void committer.writeAt(() => []);
  const cleared = clearEntries(
    store,
    defineMetrics(new MetricsArena()),
    {
      range: { gte: Buffer.from('k'), lt: Buffer.from('l'), reverse },
      cursor: { nextv, seek: () => undefined, close: async () => undefined },
      upTo: 1,
      limit: Number.POSITIVE_INFINITY,
    },
    async () => undefined,
  );
  for (let batch = 1; committer.hasProposals; batch++) {
    await new Promise((resolve) => setImmediate(resolve));
    if (batch === 2) write(scene.whileCommitted);
    log.committedIndex = log.proposedIndex;
    committer.committed(log.committedIndex);
    await new Promise((resolve) => setImmediate(resolve));
  }
  const deleted = await cleared;
  assert.not(committer.recentWrites.isRecording, 'the clear ends its readers');
  return { deleted, versionsRead };
}

const scenes: [name: string, scene: Scene, deleted: number, versionsRead: number][] = [
  ['alone', {}, 3_000, 0],
  ['beside writes of other ranges', { whileRead: 'a', whileCommitted: 'z' }, 3_000, 0],
  ['beside a write behind it', { whileRead: 'k1500' }, 3_000, 0],
  ['in reverse, beside a write behind it', { reverse: true, whileRead: 'k3500' }, 3_000, 0],
  ['after a write to the batch that it reads', { whileRead: 'k2000' }, 2_999, 2_000],
  ['in reverse, after a write ahead', { reverse: true, whileRead: 'k1000' }, 2_999, 2_000],
  ['after a write during a commit', { whileCommitted: 'k3999' }, 2_999, 1_000],
  ['after such a write was applied', { whileCommitted: 'k3999', isApplied: true }, 2_999, 1_000],
  ['after the mark of a former leader', { termIndex: 2 }, 3_000, 3_000],
  ['after a change of leader', { changesLeader: true }, 3_000, 2_000],
];

for (const [name, scene, deleted, versionsRead] of scenes) {
  test(`a clear ${name} reads ${versionsRead} versions`, async () => {
    assert.equal(await clear(scene), { deleted, versionsRead });
  });
}

test.run();
