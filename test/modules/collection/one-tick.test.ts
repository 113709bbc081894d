/** Pages and saves that take one tick keep the guarantees of scans and transactions. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type ThemisOptions, typed } from '../../../src/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { patient } from '../../promises/access.ts';
import { asAnother } from '../../promises/trial.ts';

const definition = {
  schema: typed<{ id: number; seat: number; note?: string }>(),
  key: ['id'],
  indexes: { bySeat: { fields: ['seat'], unique: true } },
} as const;

async function openTickets(options: Pick<ThemisOptions, 'replicas'>) {
  const db = await open(temporaryFolder(), options);
  const tickets = await db.collection('tickets', definition);
  await tickets.putMany([1, 2, 3, 4, 5].map((id) => ({ id, seat: 10 * id })));
  return { db, tickets, bySeat: tickets.by('bySeat') };
}

const codeOf = (call: Promise<unknown>) =>
  call.then(
    () => 'done',
    ({ code }) => code,
  );

for (const form of [{}, { replicas: 3, ...patient }]) {
  const name = 'replicas' in form ? 'replicas' : 'plain';

  testAddon(`a page sees pending writes and a dropped index, without a scan: ${name}`, async () => {
    const { db, tickets, bySeat } = await openTickets(form);
    const attach = db.attachResource.bind(db);
    let iterators = 0;
    db.attachResource = (resource) => {
      iterators++;
      attach(resource);
    };
    for (let seat = 100; seat < 120; seat++) {
      await tickets.put({ id: 1, seat });
      assert.equal((await bySeat.page({ gte: [100] })).records, [{ id: 1, seat }]);
    }
    assert.ok(iterators < 10, `${iterators} iterators`);
    await (await db.collection('tickets', definition)).dropIndex('bySeat');
    assert.is(await codeOf(bySeat.page()), 'THEMIS_COLLECTION_CHANGED');
    await db.close();
  });

  test(`a page in a transaction conflicts with writes that change it: ${name}`, async () => {
    const { db, tickets } = await openTickets(form);
    const rows = [
      { reverse: false, seat: 5, runs: 2 },
      { reverse: false, seat: 35, runs: 1 },
      { reverse: true, seat: 55, runs: 2 },
      { reverse: true, seat: 25, runs: 1 },
    ];
    for (const { reverse, seat, runs } of rows) {
      let ran = 0;
      await db.transaction(async (tx) => {
        await tx.in(tickets).by('bySeat').page({ reverse, limit: 1 });
        await new Promise(setImmediate);
        if (++ran === 1) await asAnother(() => tickets.put({ id: seat + 100, seat }));
        await tx.put('done', 'yes');
      });
      assert.is(ran, runs, `seat ${seat}`);
    }
    await db.close();
  });
}

test('saves that wait for room in the log keep an index unique', async () => {
  const { db, tickets, bySeat } = await openTickets({});
  const value = 'x'.repeat(60_000);
  const filler = Array.from({ length: limits.ringBytes / 60_000 + 8 }, () =>
    db.put('filler', value),
  );
  const codes = await Promise.all([6, 7].map((id) => codeOf(tickets.put({ id, seat: 99 }))));
  await Promise.all(filler);
  assert.equal(codes.sort(), ['THEMIS_UNIQUE_CONFLICT', 'done']);
  assert.equal([await tickets.count(), await bySeat.count()], [6, 6]);
  await db.close();
});

test('a save is refused in a transaction, reaches listeners, and precedes a close', async () => {
  const { db, tickets } = await openTickets({});
  assert.is(
    await codeOf(db.transaction(() => tickets.put({ id: 6, seat: 60 }))),
    'THEMIS_TRANSACTION_NESTED',
  );
  let operations = 0;
  db.once('write', ({ length }) => {
    operations = length;
  });
  await tickets.put({ id: 6, seat: 60 });
  assert.is(operations, 2);
  const saved = codeOf(tickets.put({ id: 7, seat: 70 }));
  await db.close();
  assert.is(await saved, 'done');
});

test('a cursor that 0.3.0 has returned continues its range, but no filter', async () => {
  await using db = await open(temporaryFolder());
  await db.put('!$!c', JSON.stringify({ format: 1, key: ['id'], indexes: [] }));
  const things = await db.collection('c', { key: ['id'], indexes: { u: ['u', 'id'] } });
  await things.putMany([1, 2].map((id) => ({ id, u: 'a' })));
  const cursor = 'Y1czQgJhACG_8AAAAAAAACG_8AAAAAAAAA';
  const range = { prefix: ['a'], gte: ['a', 1], cursor } as const;
  assert.equal((await things.by('u').page(range)).records, [{ id: 2, u: 'a' }]);
  const filtered = things.by('u').page({ ...range, filter: () => true });
  assert.is(await codeOf(filtered), 'THEMIS_CURSOR_INVALID');
  assert.ok(JSON.parse(String(await db.get('!$!c'))).secret);
});

test.run();
