/** After a split, users still see the numbers of `themis shard list`. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { unfinishedAt } from '../../../src/cluster/router/routes/routed-commits.ts';
import { ShardLeader } from '../../../src/cluster/router/routes/shard-leader.ts';
import { shardNumber } from '../../../src/protocols/metadata/index.ts';
import { ManualClock, memoryTimers } from '../../doubles/index.ts';

test('an error names the shard without its generation', () => {
  const leader = new ShardLeader({
    group: shardNumber(5, 3),
    services: () => [],
    timers: memoryTimers(new ManualClock()),
    keepAlive: () => () => undefined,
    leaderWaitMs: 1_000,
  });
  assert.throws(() => leader.callNow(() => null), /^Shard 5 has no leader/);
  leader.close();
});

test('so does the list of unfinished transactions', async () => {
  const [home, others] = [shardNumber(2, 1), [shardNumber(3, 1)]];
  const part = { id: 't', number: 1, state: 'prepared', home, others, ageMs: 0, waiting: 0 };
  const stub = { group: shardNumber(5, 3), call: async () => [part] };
  const leader: ShardLeader = Object.create(stub);
  const found = await unfinishedAt(async () => [leader], memoryTimers(new ManualClock())).get('t');
  assert.equal([found?.home, found?.shards], [2, [3, 5]]);
});

test.run();
