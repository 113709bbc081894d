/** A replica of a shard: serves only as the leader, and says at once when it does not. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { codeOf } from '../../../src/base/index.js';
import { holdProcess } from '../../../src/io/index.js';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../engine/cluster-world.js';

const release = holdProcess();
test.after(release);

test('only the leader takes writes and confirms reads; all apply them', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  await store.put(bytes('a'), bytes('1'));
  const replicas = store.cluster.hostsOf(1).flatMap(({ replica }) => replica ?? []);
  assert.is(replicas.length, 3);
  const answers: string[] = [];
  for (const replica of replicas) {
    try {
      await replica.store.put(bytes('b'), bytes('2'));
      answers.push(`${await replica.confirm()}` === '0' ? 'none' : 'served');
    } catch (error) {
      answers.push(codeOf(error) ?? '');
      await replica.confirm().then(
        () => assert.unreachable('a follower confirms nothing'),
        (why: unknown) => assert.is(codeOf(why), 'THEMIS_NOT_LEADER'),
      );
    }
  }
  assert.equal(answers.sort(), ['THEMIS_NOT_LEADER', 'THEMIS_NOT_LEADER', 'served']);
  const committed = store.cluster.leaderOf(1)?.log.committedIndex ?? 0;
  while (replicas.some(({ appliedIndex }) => appliedIndex < committed)) {
    await new Promise((resolve) => setImmediate(resolve));
  }
  await store.close();
});

test.run();
