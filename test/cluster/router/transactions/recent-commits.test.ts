/** A client runs a transaction again when told that its commit never arrived. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RecentCommits } from '../../../../src/cluster/router/transactions/recent-commits.ts';
import { nodeClock } from '../../../../src/runtime/io/index.ts';

test('a commit reported as lost is refused, however many others arrive before it', async () => {
  const commits = new RecentCommits(nodeClock());
  const commit = async () => null;
  const { failure } = await commits.outcomeOf('late');
  assert.is(failure?.code, 'THEMIS_TRANSACTION_CONFLICT');
  for (let at = 0; at < 100_000; at++) void commits.once(`other ${at}`, commit);
  assert.is(await commits.once('late', commit), failure);
});

test.run();
