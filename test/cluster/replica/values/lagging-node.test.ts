/** A node that takes its fragments slowly delays a write only while the write needs it. */
// virtual-time: a whole cluster in memory

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { MiB, must, ThemisError } from '../../../../src/runtime/base/index.ts';
import { keepProcessAlive } from '../../../../src/runtime/io/index.ts';
import { pass, virtualClock } from '../../../fixtures/virtual-runtime.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { counts, fragmentsOf } from './fragments.ts';

const release = keepProcessAlive();
test.after(release);

const lagMs = 400;

test('a write passes a lagging node, unless another node fails', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  const timedPut = async (key: string): Promise<number> => {
    const beganMs = virtualClock.monotonicMs();
    await store.put(bytes(key), Buffer.alloc(MiB + 1, key));
    return virtualClock.monotonicMs() - beganMs;
  };
  await timedPut('first');
  const leader = must(store.cluster.leaderOf(1), 'it leads').driver.self.node;
  const [lagging, other] = fragmentsOf(store).filter(({ node }) => node !== leader);
  assert.ok(lagging && other);
  lagging.append = async (name, { memory, offset, bytes: length }) => {
    const sent = Buffer.from(memory.bytes.subarray(offset, offset + length));
    await pass(lagMs);
    await lagging.arrived(name, sent);
  };
  assert.ok((await timedPut('second')) >= lagMs, 'the node has not lagged before');
  assert.ok((await timedPut('third')) < lagMs / 2);
  assert.equal([lagging.count, other.count], [2, 3]);
  await pass(lagMs + 50);
  assert.equal(counts(store), [3, 3, 3]);

  other.append = () => Promise.reject(new ThemisError('THEMIS_DEVICE_FAILED', 'It has failed.'));
  await timedPut('fourth');
  assert.ok(lagging.count >= 4, 'two nodes have an acknowledged value');
  await store.close();
});

test.run();
