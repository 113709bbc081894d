/** Unfinished transactions while a shard has no leader, in virtual time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { unfinishedAt } from '../../../src/cluster/router/routes/routed-commits.ts';
import { ShardLeader } from '../../../src/cluster/router/routes/shard-leader.ts';
import { answerUnfinished } from '../../../src/network/session/questions/unfinished-of.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { VirtualTime } from '../../network/resilience/virtual-time.ts';

const part = { id: 't', number: 1, state: 'preparing', home: null, others: [], ageMs: 0 };

/** Shard 1 has these parts; shard 2 has no leader. */
function shardsWith(parts: readonly object[]) {
  const time = new VirtualTime();
  const commits = { parts: async () => parts, resolve: async () => false };
  const service = Object.create({ node: 1, getMany: async () => [], commits });
  const leaders = [[service], []].map((services, at) => {
    return new ShardLeader({
      group: at + 1,
      services: () => services,
      timers: time.timers,
      keepAlive: () => () => undefined,
      leaderWaitMs: limits.leaderWaitMs,
    });
  });
  return { time, unfinished: unfinishedAt(async () => leaders, time.timers) };
}

test('the other shards are listed, shown and resolved without waiting for the leader', async () => {
  const { time, unfinished } = shardsWith([part]);
  const [listing, shown, outcome] = await time.until(
    Promise.all([unfinished.list(), unfinished.get('t'), unfinished.resolve('t')]),
  );
  assert.equal([listing[0]?.id, listing.missingShards, Object.keys(listing)], ['t', [2], ['0']]);
  assert.equal([shown?.id, outcome], ['t', 'aborted']);
  assert.is(time.clock.monotonicMs(), limits.leaderChangeMs);
});

test('an empty answer is complete, unless the caller allows otherwise', async () => {
  const { time, unfinished } = shardsWith([]);
  const listing = await time.until(unfinished.list({ allowEmpty: true }));
  assert.equal([listing.length, listing.missingShards], [0, [2]]);
  assert.is(time.clock.monotonicMs(), limits.leaderChangeMs);
  assert.is(await time.until(unfinished.list().catch(codeOf)), 'THEMIS_UNAVAILABLE');
  assert.is(await time.until(unfinished.get('t').catch(codeOf)), 'THEMIS_UNAVAILABLE');
});

test('the process of a store names the shards that its list lacks', async () => {
  const { time, unfinished } = shardsWith([part]);
  const store = Object.create({ unfinished });
  const answer = await time.until(answerUnfinished(store, { allowEmpty: false }));
  assert.match(JSON.stringify(answer), '"missingShards":[2]');
});

test.run();
