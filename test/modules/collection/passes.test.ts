/** Long jobs on a collection end in a bounded number of attempts while records expire or change. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { encodeTuple } from '../../../src/api/level/index.ts';
import { openMemory, type Themis, type Transaction } from '../../../src/index.ts';
import { CollectionLayout } from '../../../src/modules/collection/layout.ts';
import { asAnother, refused, times } from '../../promises/trial.ts';

const records = 600;
const key = ['id'] as const;
const asHex = { keyEncoding: 'hex' };
const byId = { byId: key };
const raise = ({ id, count }: { id: number; count: number }) => ({ id, count: count + 1 });

/** Each job resolves with the number of records that it has missed. */
const jobs: Record<string, (db: Themis) => Promise<number>> = {
  build: async (db) => {
    const items = await db.collection('items', { key, indexes: byId });
    return (await items.count()) - (await items.by('byId').count());
  },
  migration: async (db) => {
    await db.collection('items', { key, migrations: { 1: { defaults: { isNew: true } } } });
    const stored = await (await db.collection('items', { key })).page({ limit: 10_000 });
    return stored.records.filter(({ isNew }) => isNew !== true).length;
  },
  clear: async (db) => {
    const items = await db.collection('items', { key });
    const deleted = await items.clear();
    assert.ok(deleted > records - 40 && deleted < records, `${deleted} had not expired`);
    return items.count();
  },
};

for (const [name, job] of Object.entries(jobs)) {
  test(`a ${name} ends although a record expires during each attempt`, async () => {
    const { now } = Date;
    let nowMs = now();
    Date.now = () => nowMs;
    try {
      await using db = await openMemory();
      const items = await db.collection('items', { key });
      await Promise.all(
        times(records, (id) => items.put({ id }, { expiresMs: nowMs + 1000 * (id + 1) })),
      );
      let attempts = 0;
      const transaction = db.transaction.bind(db);
      db.transaction = (callback, options) =>
        transaction(async (tx) => {
          const result = await callback(tx);
          attempts++;
          nowMs += 1000;
          return result;
        }, options);
      assert.is(await job(db), 0);
      assert.ok(attempts > 8 && attempts < 40, `${attempts} attempts`);
    } finally {
      Date.now = now;
    }
  });
}

test('a pass does not follow the records that are appended during it', async () => {
  await using db = await openMemory();
  const items = await db.collection('items', { key });
  let next = 0;
  const append = () => items.putMany(times(300, () => ({ id: next++ })));
  await append();
  const seen: number[] = [];
  const onProgress = (progress: { records: number }) => seen.push(progress.records) < 5 && append();
  const indexed = await db.collection('items', { key, indexes: byId, onProgress });
  assert.equal([seen, await indexed.by('byId').count()], [[256, 300], next]);
});

/** Runs `beside` between each callback and its commit. */
function interrupt(db: Themis, beside: (tx: Transaction) => unknown): void {
  const transaction = db.transaction.bind(db);
  db.transaction = (callback, options) =>
    transaction(async (tx) => {
      const result = await callback(tx);
      await beside(tx);
      return result;
    }, options);
}

test('a clear deletes the entries of an index that is added during a step', async () => {
  await using db = await openMemory();
  const items = await db.collection('items', { key });
  await items.putMany(times(records, (id) => ({ id })));
  let steps = 0;
  const addIndex = () => db.collection('items', { key, indexes: byId });
  interrupt(db, () => steps++ === 0 && asAnother(addIndex));
  assert.is(await items.clear(), records);
  assert.equal(await db.keys({ prefix: '!$items$' }).all(), []);
});

test('a clear does not follow the records that are appended during it', async () => {
  await using db = await openMemory();
  const items = await db.collection('items', { key });
  await items.putMany(times(10_000, (id) => ({ id })));
  const prefix = new CollectionLayout('items', key).records;
  let next = 10_000;
  interrupt(db, (tx) => tx.put(encodeTuple([next++], prefix).toString('hex'), '', asHex));
  // The end of the range is fixed after the first step.
  assert.is(await items.clear(), 10_001);
});

/** Aborts a clear of 1,500 records in its commit `last`, and returns the collection. */
async function abortedClear(db: Themis, last: number) {
  const items = await db.collection('items', { key, indexes: byId });
  await items.putMany(times(1_500, (id) => ({ id, count: 0 })));
  const stop = new AbortController();
  let commits = 0;
  db.on('write', () => ++commits === last && stop.abort());
  await items.clear({ signal: stop.signal }).then(
    () => assert.unreachable('the clear has ended'),
    (error) => assert.ok(stop.signal.aborted, error),
  );
  return items;
}

test('a clear that fails in any commit deletes all or nothing, and no later write', async () => {
  // Two lists, the mark, and the deletion of each list.
  for (const [at, left] of [1_500, 1_500, 1, 1, 1].entries()) {
    await using db = await openMemory();
    await (await abortedClear(db, at + 1)).put({ id: 1_499, count: 7 });
    const items = await db.collection('items', { key, indexes: byId });
    const counts = [await items.count(), await items.by('byId').count()];
    assert.equal([counts, await items.get([1_499])], [[left, left], { id: 1_499, count: 7 }]);
  }
});

test('the lists of a clear that never began to delete are discarded after an hour', async () => {
  await using db = await openMemory();
  await abortedClear(db, 1);
  const keysAfterOpening = async () => {
    assert.is(await (await db.collection('items', { key })).count(), 1_500);
    return await db.count({ prefix: '!$items$!' });
  };
  assert.is(await keysAfterOpening(), 2);
  const { now } = Date;
  Date.now = () => now() + 3_700_000;
  assert.is(await keysAfterOpening().finally(() => (Date.now = now)), 0);
});

test('a clear deletes the records that are migrated after it has listed them', async () => {
  await using db = await openMemory();
  const items = await db.collection('items', { key, indexes: byId });
  await items.putMany(times(1_500, (id) => ({ id, count: 0 })));
  let steps = 0;
  const migrate = () => db.collection('items', { key, migrations: { 1: raise } });
  interrupt(db, () => ++steps === 2 && asAnother(migrate));
  await items.clear();
  assert.equal(await db.keys({ gte: '!$items!', lt: '!$items%' }).all(), []);
});

test('a clear counts the records that an opening deletes for it', async () => {
  await using db = await openMemory();
  const items = await db.collection('items', { key });
  await items.putMany(times(1_500, (id) => ({ id })));
  let steps = 0;
  interrupt(db, () => ++steps === 5 && asAnother(() => db.collection('items', { key })));
  assert.equal([await items.clear(), await db.count({ gte: '!$items!' })], [1_500, 0]);
});

test('a clear shows its deletes to hooks and listeners', async () => {
  await using db = await openMemory();
  const items = await db.collection('items', { key, indexes: byId });
  await items.putMany(times(3, (id) => ({ id })));
  let [hooked, announced] = [0, 0];
  db.hooks.prewrite.add(() => hooked++);
  db.on('write', (operations) => {
    announced += operations.length;
  });
  assert.equal([await items.clear(), hooked, announced], [3, 6, 6]);
});

test('an index that joins an interrupted migration gets all records', async () => {
  await using db = await openMemory();
  await (await db.collection('items', { key })).putMany(times(records, (id) => ({ id, count: 0 })));
  const stop = new AbortController();
  const release = { key, migrations: { 1: raise } };
  const stopping = { signal: stop.signal, onMigration: () => stop.abort() };
  await refused('THEMIS_ABORTED', db.collection('items', { ...release, ...stopping }));
  const items = await db.collection('items', { ...release, indexes: { byCount: ['count'] } });
  assert.is(await items.by('byCount').count({ prefix: [1] }), records);
});

test('a stopped migration resumes when the previous release has fixed the record', async () => {
  await using db = await openMemory();
  const previous = () => db.collection('items', { key });
  await (await previous()).putMany(times(records, (id) => ({ id, count: 0 })));
  const onMigration = async () => (await previous()).put({ id: 300, count: 0n });
  const stopped = db.collection('items', { key, migrations: { 1: raise }, onMigration });
  await refused('THEMIS_RECORD_INVALID', stopped);
  await (await previous()).put({ id: 300, count: 0 });
  const items = await db.collection('items', { key, migrations: { 1: raise, 2: raise } });
  assert.equal(
    (await items.page({ limit: records })).records,
    times(records, (id) => ({ id, count: 2 })),
  );
  assert.equal(await db.keys({ prefix: '!$items$' }).all(), []);
});

test.run();
