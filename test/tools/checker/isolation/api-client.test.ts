/** The mix of all calls finds nothing in a store, and finds each read that is made to be wrong. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis } from '../../../../src/index.ts';
import { isolationOf, judge } from '../../../../src/tools/chaos/workloads/observations.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { mustBeClean } from '../verdicts.ts';
import { observe } from './api-workload.ts';

const options = { durability: 'buffered' } as const;
const everyCall = [
  ...['transaction', 'getMany', 'scan', 'snapshot', 'get', 'put', 'batch'],
  ...['conditional put', 'conditional batch', 'commit', 'transfer', 'audit'],
];

for (const protocol of ['two-phase', 'percolator'] as const) {
  test(`all calls of a store together keep the isolation of ${protocol}`, async () => {
    const missing = new Set(everyCall);
    // The schedule is not seeded, so a run may lack a rare call.
    for (let seed = 1; seed <= 20 && missing.size > 0; seed++) {
      const db = await open(temporaryFolder(), options);
      const observations = await observe(db, { protocol, seed, calls: 600 });
      await db.close();
      mustBeClean(judge(observations), isolationOf(protocol));
      for (const one of observations) {
        if (one.kind !== 'call') missing.delete(one.kind);
        else if (one.outcome === 'committed') missing.delete(one.call);
      }
    }
    assert.equal([...missing], []);
  });
}

/** Each replaces methods of a store by wrong ones. */
const defects: Readonly<Record<string, (db: Themis) => object>> = {
  'getMany reads its keys at different moments': (db) => ({
    getMany: async (keys: string[]) => {
      const values = [];
      for (const key of keys) values.push(await new Promise(setImmediate).then(() => db.get(key)));
      return values;
    },
  }),
  'a scan uses the snapshot of the scan before it': (db) => {
    const iterator = db.iterator.bind(db);
    let snapshot = db.snapshot();
    return {
      iterator: (range: object) => {
        const older = iterator({ snapshot, ...range });
        snapshot = db.snapshot();
        return older;
      },
    };
  },
  'get ignores its snapshot': (db) => {
    const get = db.get.bind(db);
    return { get: (key: string) => get(key) };
  },
  'put ignores its condition': (db) => {
    const put = db.put.bind(db);
    return { put: (key: string, value: string) => put(key, value) };
  },
  'commit ignores its checks': (db) => {
    const commit = db.commit.bind(db);
    return {
      commit: (operations: { type: 'put'; key: string; value: string }[]) =>
        commit(operations.filter(({ type }) => type === 'put')),
    };
  },
  'a batch is written one operation at a time': (db) => {
    const batch = db.batch.bind(db);
    return {
      batch: async (operations: { type: 'del'; key: string }[], own?: object) => {
        if (own !== undefined) return batch(operations, own);
        for (const operation of operations) await batch([operation]);
      },
    };
  },
};

for (const [name, defect] of Object.entries(defects)) {
  test(`found: ${name}`, async () => {
    // The schedule is not seeded, so a run may miss the defect.
    for (let seed = 1; seed <= 20; seed++) {
      const db = await open(temporaryFolder(), options);
      Object.assign(db, defect(db));
      const anomalies = judge(await observe(db, { protocol: 'two-phase', seed, calls: 400 }));
      await db.close();
      assert.not.ok(anomalies.find((one) => one.name === 'error')?.text);
      if (anomalies.length > 0) return;
    }
    assert.unreachable('no run found an anomaly');
  });
}

test.run();
