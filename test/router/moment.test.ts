/** A snapshot over shards, one of which changes its leader while it is taken. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf, ThemisError } from '../../src/base/index.js';
import { holdMoment } from '../../src/router/moment.js';
import { ShardLeader } from '../../src/router/shard-leader.js';
import type { PausedShard, ShardService } from '../../src/shard/shard-service.js';
import { ManualClock, memoryTimers } from '../doubles/index.js';

type Step = 'hold' | 'pause' | 'resume' | null;

/** A shard behind a connection whose node stops leading at a step. */
async function leaderOf(group: number, lostAt: Step): Promise<ShardLeader> {
  const answer = async <T>(step: Step, value: T): Promise<T> => {
    if (step !== lostAt) return value;
    throw new ThemisError('THEMIS_NOT_LEADER', 'another one');
  };
  const paused: PausedShard = {
    version: 1,
    hasTransactions: false,
    resume: () => answer('resume', undefined),
    close: () => undefined,
  };
  const service: Partial<ShardService> = {
    group,
    node: 1,
    version: null,
    isRemote: true,
    hold: () => answer('hold', 1),
    pause: () => answer('pause', paused),
    getMany: async (keys) => keys.map(() => Buffer.from('value')),
    release: () => undefined,
  };
  const leader = new ShardLeader({
    group,
    services: () => [service as ShardService],
    timers: memoryTimers(new ManualClock()),
    hold: () => () => undefined,
    leaderWaitMs: 1_000,
  });
  await leader.call(async (found) => found.getMany([], { kind: 'newest' }));
  return leader;
}

async function readAt(...steps: Step[]): Promise<string> {
  const leaders = await Promise.all(steps.map((step, at) => leaderOf(at + 1, step)));
  const [first] = holdMoment(leaders);
  try {
    return String(await first?.getMany([Buffer.from('key')]));
  } catch (error) {
    return String(codeOf(error));
  }
}

test('users are told to take another snapshot, not who leads', async () => {
  assert.is(await readAt(null), 'value');
  assert.is(await readAt(null, null), 'value');
  assert.is(await readAt('hold'), 'THEMIS_UNAVAILABLE');
  assert.is(await readAt(null, 'pause'), 'THEMIS_UNAVAILABLE');
  assert.is(await readAt(null, 'resume'), 'THEMIS_UNAVAILABLE');
});

test.run();
