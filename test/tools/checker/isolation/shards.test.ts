/** Transactions over several shards in one process: what snapshot isolation allows, and no more. */
import { test } from 'uvu';
import type { RoutedStore } from '../../../../src/cluster/router/index.ts';
import type { Attempt, ProtocolName } from '../../../../src/protocols/transaction/index.ts';
import { keepProcessAlive, seededRandom } from '../../../../src/runtime/io/index.ts';
import { bytes, clusterOptions, newDisk, openOnDisk } from '../../../worlds/embedded.ts';
import { mustBeClean } from '../verdicts.ts';
import type { WorkloadDatabase, WorkloadTransaction } from './database.ts';
import { bank, cycle } from './invariant-workloads.ts';
import { listAppend, longFork, writeSkew } from './list-workloads.ts';

const release = keepProcessAlive();
test.after(release);

const budget = { timeoutMs: 20_000, attemptsMax: 10_000 };

function databaseOf(store: RoutedStore, protocol: ProtocolName): WorkloadDatabase {
  return {
    transaction: <T>(work: (tx: WorkloadTransaction) => Promise<T>): Promise<T> => {
      const run = (attempt: Attempt): Promise<T> =>
        work({
          get: async (key) => (await attempt.get(bytes(key)))?.toString(),
          put: async (key, value) => {
            attempt.write([{ type: 'put', key: bytes(key), value: bytes(value) }]);
          },
        });
      const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
      return store.transactions.run({ run, commit, protocol }, budget);
    },
  };
}

test('snapshot isolation over several shards allows write skew and nothing else', async () => {
  const store = await openOnDisk(newDisk(), clusterOptions({ shards: 4 }));
  const db = databaseOf(store, 'percolator');
  for (const workload of [listAppend, longFork, writeSkew, bank, cycle]) {
    const random = seededRandom(6).stream(workload.name);
    mustBeClean(await workload(db, { random, clients: 6, transactions: 60 }), 'snapshot');
  }
  await store.close();
});

test.run();
