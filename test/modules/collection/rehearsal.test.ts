/** The rehearsal within its memory, the bounds of a step, and drops that were interrupted. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, openMemory, type Themis } from '../../../src/index.ts';
import { type ByteDatabase, readDefinition } from '../../../src/modules/collection/definition.ts';
import { bucketCount, FingerprintRound } from '../../../src/modules/collection/fingerprints.ts';
import { CollectionLayout } from '../../../src/modules/collection/layout.ts';
import { UpgradeRehearsal } from '../../../src/modules/collection/rehearsal.ts';
import { planUpgrade } from '../../../src/modules/collection/upgrade-plan.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { errorOf, refused, times, wrong } from '../../promises/trial.ts';

const key = ['id'] as const;
const MiB = 2 ** 20;

/** Collects the operations of each commit. */
function commitsOf(db: Themis): { key: unknown; value?: unknown }[][] {
  const commits: { key: unknown; value?: unknown }[][] = [];
  db.on('write', (operations) => commits.push(operations));
  return commits;
}

/** Aborts at the commit that follows the mark of a drop. */
function abortedInDrop(db: Themis): AbortSignal {
  const stop = new AbortController();
  const commits = commitsOf(db);
  db.on('write', () => commits.length === 2 && stop.abort());
  return stop.signal;
}

test('rounds of bounded memory find each repeated fingerprint once', () => {
  const prints = times(5_000, (at) => 1 + at * 7_919);
  let [rounds, repeats] = [0, 0];
  for (let first = 0; first < bucketCount; rounds++) {
    const round = new FingerprintRound(first, 16_384);
    for (const print of prints) assert.not(round.repeats(print));
    repeats += prints.filter((print) => round.repeats(print)).length;
    first = round.end;
  }
  assert.ok(rounds > 2, `${rounds} rounds`);
  assert.is(repeats, prints.length);
});

test('a rehearsal finds a conflict in whichever round has it', async () => {
  await using db = await openMemory();
  const bytes = wrong<ByteDatabase>(db);
  const items = await db.collection('items', { key });
  await items.putMany(times(300, (id) => ({ id, codes: [id, id] })));
  const layout = new CollectionLayout('items', key);
  const indexes = [{ name: 'byCode', fields: ['codes'], unique: true }];
  const plan = planUpgrade(layout, await readDefinition(bytes, layout), { indexes });
  const run = () => new UpgradeRehearsal(bytes, layout, plan, { fingerprintBytes: 2_048 }).run();
  assert.equal(await run(), []);
  for (let code = 0; code < 12; code++) {
    await items.put({ id: 300, codes: [code] });
    assert.equal((await errorOf(run())).hints.keys, [[300]]);
  }
});

test('a rehearsal stops at 100 records at fault', async () => {
  await using db = await openMemory();
  await (await db.collection('items', { key })).putMany(times(600, (id) => ({ id, a: {} })));
  const { hints, message } = await errorOf(db.collection('items', { key, indexes: { i: ['a'] } }));
  assert.equal([hints.keys, message.split('\n').length], [times(100, (id) => [id]), 12]);
});

test('each commit of a pass is bounded in bytes and in entries', async () => {
  await using db = await openMemory();
  const text = 'x'.repeat(MiB / 4);
  const grown = await db.collection('grown', { key });
  await grown.putMany(times(24, (id) => ({ id })));
  const tagged = await db.collection('tagged', { key });
  const name = 'x'.repeat(3_000);
  await tagged.putMany(times(32, (id) => ({ id, name, tags: times(100, (tag) => tag) })));
  const commits = commitsOf(db);
  const migrations = { 1: { defaults: { text } } };
  await db.collection('grown', { key, migrations });
  const largest = Math.max(...commits.map((commit) => commit.length));
  assert.ok(largest <= 10 && commits.length >= 3, `${largest} records in a commit`);
  const withIndex = await db.collection('grown', { key, migrations, indexes: { byId: key } });
  commits.length = 0;
  await withIndex.clear();
  assert.ok(commits.length >= 3, `the clear has read 6 MiB for ${commits.length} commits`);
  const indexed = await db.collection('tagged', { key, indexes: { byTag: ['tags', 'name'] } });
  assert.is(await indexed.by('byTag').count(), 32);
  assert.is(await db.count({ prefix: '!$tagged$byTag!' }), 3_200);
  await indexed.clear();
  assert.ok(commits.every((commit) => commit.length < 2_600));
});

test('a slow migration runs once, outside of transactions, and in slices', async () => {
  await using db = await openMemory();
  await (await db.collection('items', { key })).putMany(times(4, (id) => ({ id })));
  let inTransaction = 0;
  const transaction = db.transaction.bind(db);
  db.transaction = async (callback, options) => {
    inTransaction++;
    return await transaction(callback, options).finally(() => inTransaction--);
  };
  const turns: number[] = [];
  let turn = 0;
  const slow = (record: object): object => {
    assert.is(inTransaction, 0);
    turns.push(turn);
    setImmediate(() => turn++);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 60);
    return record;
  };
  await db.collection('items', { key, migrations: { 1: slow } });
  assert.equal([turns.length, new Set(turns).size > 1], [4, true]);
});

test('the next opening finishes the drop of a collection, also with another key', async () => {
  await using db = await openMemory();
  const items = await db.collection('items', { key, indexes: { byId: key } });
  await items.putMany(times(600, (id) => ({ id })));
  await refused('THEMIS_ABORTED', db.dropCollection('items', { signal: abortedInDrop(db) }));
  await refused('THEMIS_COLLECTION_CHANGED', items.put({ id: 0 }));
  await db.collection('items', { key: ['name'] });
  assert.equal(await db.keys().all(), ['!$!items']);
});

test('the next opening that may write finishes the drop of an index', async () => {
  const folder = temporaryFolder();
  const entriesAfterOpening = async (readOnly: boolean): Promise<number> => {
    await using db = await open(folder, { readOnly });
    await db.collection('items', { key });
    return await db.count({ prefix: '!$items$' });
  };
  {
    await using db = await open(folder);
    const items = await db.collection('items', { key, indexes: { byId: key } });
    await items.putMany(times(600, (id) => ({ id })));
    const signal = abortedInDrop(db);
    const transaction = db.transaction.bind(db);
    db.transaction = (callback) => transaction(callback, { signal });
    await refused('THEMIS_ABORTED', items.dropIndex('byId'));
  }
  assert.equal([await entriesAfterOpening(true), await entriesAfterOpening(false)], [344, 0]);
});

test.run();
