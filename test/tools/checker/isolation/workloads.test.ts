/** Each workload finds what it is for in databases that are not isolated, and nothing in others. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { seededRandom } from '../../../../src/runtime/io/index.ts';
import type { Anomaly, AnomalyName } from '../../../../src/tools/checker/isolation/anomaly.ts';
import { mustBeClean } from '../verdicts.ts';
import type { Load, WorkloadDatabase } from './database.ts';
import { bank, cycle } from './invariant-workloads.ts';
import { listAppend, longFork, writeSkew } from './list-workloads.ts';
import { type Isolation, WeakDatabase } from './weak-database.ts';

type Workload = (db: WorkloadDatabase, load: Load) => Promise<Anomaly[]>;

async function found(isolation: Isolation, workload: Workload): Promise<Anomaly[]> {
  const random = seededRandom(5);
  const db = new WeakDatabase(isolation, random.stream('database'));
  return workload(db, { random: random.stream('clients'), clients: 6, transactions: 250 });
}

const workloads = { listAppend, longFork, writeSkew, bank, cycle };

for (const [name, workload] of Object.entries(workloads)) {
  test(`${name} finds nothing where transactions are serializable`, async () => {
    assert.equal(await found('serializable', workload), []);
  });
}

/** Its snapshots break the order of real time, too, which is not what this is about. */
const longForkOnly: Workload = (db, load) => longFork(db, load, false);

const weak: readonly (readonly [Isolation, Workload, AnomalyName])[] = [
  ['snapshot', writeSkew, 'G2'],
  ['snapshot', listAppend, 'G2'],
  ['torn-snapshot', longForkOnly, 'G-nonadjacent'],
  ['torn-snapshot', bank, 'invariant'],
  ['old-snapshot', listAppend, 'G-single-realtime'],
  ['read-committed', listAppend, 'lost-update'],
  ['read-committed', bank, 'invariant'],
  ['read-committed', cycle, 'invariant'],
  ['read-uncommitted', listAppend, 'G1b'],
];

for (const [isolation, workload, name] of weak) {
  test(`${workload.name} finds ${name} where transactions are ${isolation}`, async () => {
    const anomalies = await found(isolation, workload);
    assert.ok(
      anomalies.some((one) => one.name === name),
      `only ${anomalies.map((a) => a.name)}`,
    );
    assert.throws(() => mustBeClean(anomalies), name);
  });
}

test('snapshot isolation allows write skew and nothing else', async () => {
  for (const workload of Object.values(workloads)) {
    mustBeClean(await found('snapshot', workload), 'snapshot');
  }
  const torn = await found('torn-snapshot', longForkOnly);
  assert.throws(() => mustBeClean(torn, 'snapshot'), 'G-nonadjacent');
});

test.run();
