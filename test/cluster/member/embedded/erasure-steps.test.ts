/** A node that serves is never reported as down, and runs one step of an erasure at a time. */
// virtual-time: whole clusters in memory
import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { test } from 'uvu';
import { must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { notLeader } from '../../../../src/store/contract/index.ts';
import { clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

test('steps take turns, and a failed one is an obstacle with its own message', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  const node = must(store.cluster.erasingNodes[0], 'a node');
  const { start, busy } = await node.erase({ step: 'begin' });
  const calls: string[] = [];
  must(store.cluster.nodes[0], 'it runs').log.sealSegment = async () => {
    calls.push('begins');
    for (let turn = 0; turn < 100; turn++) await setImmediate();
    calls.push('ends');
    throw new ThemisError('THEMIS_IO', 'The drive failed.');
  };
  const answers = await Promise.all([1, 2].map(() => node.erase({ step: 'files', start, busy })));
  const obstacle = { cause: 'replica', why: 'Its step files has failed. The drive failed.' };
  assert.deepEqual(
    answers.flatMap(({ obstacles }) => obstacles),
    [obstacle, obstacle],
  );
  assert.deepEqual(calls, ['begins', 'ends', 'begins', 'ends']);
  await store.close();
});

test('a leader of the metadata shard that cannot confirm itself once still answers', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  const leader = await store.cluster.whenServed(0);
  const node = must(store.cluster.erasingNodes[leader.driver.self.node - 1], 'it runs');
  await node.erase({ step: 'begin' });
  leader.confirm = () => Promise.reject(notLeader(null));
  const answer = node.erase({ step: 'begin' });
  await setImmediate().finally(() => Reflect.deleteProperty(leader, 'confirm'));
  assert.deepEqual((await answer).obstacles, []);
  await store.close();
});

test.run();
