/** The version of a read while its leader is deposed. */
// own process: it takes every unhandled rejection
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ReadBarriers } from '../../../../src/cluster/replica/shard/read-barriers.ts';
import { codeOf } from '../../../../src/runtime/base/index.ts';
import { notLeader } from '../../../../src/store/contract/index.ts';

test('a commit that no caller awaits is no unhandled rejection', async () => {
  const deps: unknown[] = [
    { proposedIndex: 2, committedIndex: 1 },
    {
      committer: { whenCommitted: () => Promise.reject(notLeader(null)), locks: { isEmpty: true } },
      transactionShard: { participant: { settle: () => true } },
      horizon: { version: 2 },
    },
  ];
  const barriers: ReadBarriers = Reflect.construct(ReadBarriers, deps);
  const unhandled: unknown[] = [];
  process.on('unhandledRejection', (error) => unhandled.push(error));
  const { committed } = barriers.readVersion();
  await setImmediate();
  assert.is(unhandled.length, 0);
  assert.is(await committed?.catch(codeOf), 'THEMIS_NOT_LEADER');
});

test.run();
