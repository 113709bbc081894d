/** Transactions of a store on real files are strictly serializable under every workload. */
import { test } from 'uvu';
import { open } from '../../../../src/api/database/index.ts';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { mustBeClean } from '../verdicts.ts';
import type { WorkloadDatabase } from './database.ts';
import { bank, cycle } from './invariant-workloads.ts';
import { listAppend, longFork, writeSkew } from './list-workloads.ts';

test('no workload finds an anomaly', async () => {
  const db = await open(temporaryFolder());
  for (const workload of [listAppend, longFork, writeSkew, bank, cycle]) {
    const random = seededRandom(3).stream(workload.name);
    mustBeClean(await workload(db, { random, clients: 8, transactions: 150 }));
  }
  await db.close();
});

test('snapshot isolation allows write skew and nothing else', async () => {
  const db = await open(temporaryFolder());
  const weaker: WorkloadDatabase = {
    transaction: (work) => db.transaction(work, { protocol: 'percolator' }),
  };
  for (const workload of [listAppend, longFork, writeSkew, bank, cycle]) {
    const random = seededRandom(4).stream(workload.name);
    const load = { random, clients: 8, transactions: 150 };
    mustBeClean(await workload(weaker, load), 'snapshot');
  }
  await db.close();
});

test.run();
