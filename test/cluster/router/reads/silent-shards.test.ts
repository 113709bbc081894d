/** Writes pass a read for a lost shard, and not for an election, a long way or a slow cluster. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { SilentShards } from '../../../../src/cluster/router/reads/silent-shards.ts';
import type { ShardLeader } from '../../../../src/cluster/router/routes/shard-leader.ts';
import type { KeyShards } from '../../../../src/protocols/metadata/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import { VirtualTime } from '../../../network/resilience/virtual-time.ts';

const lostMs = limits.leaderWaitMs;

/** Two shards that answer after these times; a key is the number of its shard. */
async function areElsewhere(answersMs: number[], key: number, usualMs = 0): Promise<boolean> {
  const time = new VirtualTime();
  const keyShards: Partial<KeyShards> = {
    slots: { shards: [0, 1] } as Pick<KeyShards['slots'], 'shards'> as KeyShards['slots'],
    shardOf: ([shard = 0]) => shard,
  };
  const leaderOf = (shard: number): ShardLeader => {
    const read = () => time.after(answersMs[shard] ?? 0) as Promise<never>;
    const leader: Partial<ShardLeader> = { usualMs, read };
    return leader as ShardLeader;
  };
  const silent = new SilentShards(
    { keyShards: () => keyShards as KeyShards, leaderOf },
    time.timers,
  );
  return time.until(silent.areElsewhere([Uint8Array.of(key)]));
}

test('only the keys of a shard that answers beside a silent one are let go', async () => {
  assert.ok(await areElsewhere([1, lostMs], 0));
  assert.not(await areElsewhere([1, lostMs], 1), 'its own shard is lost');
  assert.not(await areElsewhere([lostMs, lostMs], 0), 'all are silent');
  assert.not(await areElsewhere([1, limits.leaderElectionMs - 1], 0), 'an election');
  assert.not(await areElsewhere([1, 1_500], 0, 1_500), 'a distant shard');
});

test.run();
