/** Transactions on a cluster: within one shard, over leaders that are lost or replaced. */
// virtual-time: whole clusters in memory
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterStore } from '../../../src/cluster/member/embedded/cluster-store.ts';
import type { Attempt } from '../../../src/protocols/transaction/index.ts';
import { keepProcessAlive } from '../../../src/runtime/io/index.ts';
import { transferLeader } from '../../cluster/member/embedded/transfer-leader.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../worlds/embedded.ts';

const release = keepProcessAlive();
test.after(release);

const budget = { timeoutMs: 20_000, attemptsMax: 1_000 };
const commit = (attempt: Attempt) => attempt.commit(attempt.operations);

async function increment(store: ClusterStore, name: string): Promise<number> {
  const run = async (attempt: Attempt): Promise<number> => {
    const value = Number((await attempt.get(bytes(name))) ?? 0) + 1;
    attempt.write([{ type: 'put', key: bytes(name), value: bytes(`${value}`) }]);
    return value;
  };
  return store.transactions.run({ run, commit }, budget);
}

test('increments stay exact while leaders change and one is lost', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions());
  let isOver = false;
  const given: number[] = [];
  const client = async (): Promise<void> => {
    while (!isOver) given.push(await increment(store, 'n'));
  };
  const clients = Array.from({ length: 8 }, client);
  const more = async (count: number): Promise<void> => {
    const target = given.length + count;
    while (given.length < target) await new Promise((resolve) => setImmediate(resolve));
  };
  const leaderNode = () => store.cluster.leaderOf(1)?.driver.self.node ?? 1;
  for (let round = 0; round < 4; round++) {
    await more(50);
    await transferLeader(store.cluster, 1, (leaderNode() % 3) + 1);
  }
  await more(50);
  await store.cluster.stopNode(leaderNode());
  await more(50);
  isOver = true;
  await Promise.all(clients);
  assert.is(String(await store.get(bytes('n'))), `${given.length}`);
  assert.is(new Set(given).size, given.length, 'each commit saw a value of its own');
  await store.close();
});

test.run();
