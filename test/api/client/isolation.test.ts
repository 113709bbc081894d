/** Transactions of clients over several shards are strictly serializable under every workload. */
import { test } from 'uvu';
import type { ClientStore } from '../../../src/api/client/client-store.ts';
import type { Attempt, ProtocolName } from '../../../src/protocols/transaction/index.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { keepProcessAlive, seededRandom } from '../../../src/runtime/io/index.ts';
import type { CheckedIsolation } from '../../../src/tools/checker/index.ts';
import type {
  WorkloadDatabase,
  WorkloadTransaction,
} from '../../tools/checker/isolation/database.ts';
import { bank, cycle } from '../../tools/checker/isolation/invariant-workloads.ts';
import { listAppend, longFork, writeSkew } from '../../tools/checker/isolation/list-workloads.ts';
import { mustBeClean } from '../../tools/checker/verdicts.ts';
import { bytes, clusterOptions, newDisk } from '../../worlds/embedded.ts';
import { serveCluster } from '../../worlds/served-cluster.ts';

const release = keepProcessAlive();
test.after(release);

/** Reads keys by name, or as the first ones of a range that lies on all shards. */
function transactionOver(attempt: Attempt, byRange: () => boolean): WorkloadTransaction {
  return {
    get: async (key) => {
      if (!byRange()) return (await attempt.get(bytes(key)))?.toString();
      const cursor = attempt.iterate({ gte: bytes(key) });
      const [entry] = await cursor.nextv(1);
      await cursor.close();
      return String(entry?.[0]) === key ? String(entry?.[1]) : undefined;
    },
    put: async (key, value) => {
      attempt.write([{ type: 'put', key: bytes(key), value: bytes(value) }]);
    },
  };
}

function databaseOver(
  clients: readonly ClientStore[],
  byRange: () => boolean,
  protocol: ProtocolName,
): WorkloadDatabase {
  const budget = { timeoutMs: 20_000, attemptsMax: 1_000 };
  let turns = 0;
  return {
    transaction: (work) => {
      const client = must(clients[turns++ % clients.length], 'there are clients');
      const run = (attempt: Attempt) => work(transactionOver(attempt, byRange));
      const commit = (attempt: Attempt) => attempt.commit(attempt.operations);
      return client.transactions.run({ run, commit, protocol }, budget);
    },
  };
}

async function runWorkloads(protocol: ProtocolName, isolation: CheckedIsolation): Promise<void> {
  const { store, connect } = await serveCluster(newDisk(), clusterOptions({ shards: 3 }));
  const clients = [await connect(), await connect()];
  const coin = seededRandom(11).stream('ways to read');
  const db = databaseOver(clients, () => coin.below(2) === 0, protocol);
  for (const workload of [listAppend, longFork, writeSkew, bank, cycle]) {
    const random = seededRandom(3).stream(workload.name);
    mustBeClean(await workload(db, { random, clients: 4, transactions: 30 }), isolation);
  }
  for (const client of clients) await client.close();
  await store.close();
}

test('no workload finds an anomaly, whether keys or ranges are read', () => {
  return runWorkloads('two-phase', 'serializable');
});

test('under percolator there is write skew and nothing else', () => {
  return runWorkloads('percolator', 'snapshot');
});

test.run();
