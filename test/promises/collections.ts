/** docs/learn/COLLECTIONS.md. */
import { deepStrictEqual } from 'node:assert';
import * as assert from 'uvu/assert';
import * as valibot from 'valibot';
import { z } from 'zod';
import { encodeTuple } from '../../src/api/level/index.ts';
import { type ThemisError, typed } from '../../src/index.ts';
import {
  assertIndexes,
  type Item,
  itemIndexes,
  openItems,
  randomWriter,
} from './collection-model.ts';
import { lasting } from './forms.ts';
import { runChild } from './run-child.ts';
import {
  all,
  alone,
  beside,
  errorOf,
  hourMs,
  large,
  marked,
  outcome,
  refused,
  type Topic,
  type Trial,
  take,
  times,
  until,
  wrong,
} from './trial.ts';

interface Order {
  id: number;
  customer: string;
  placed: Date;
  invoice?: string | null;
  cents: bigint;
}

const invalid = 'THEMIS_CONFIG_INVALID';
const taken = 'THEMIS_UNIQUE_CONFLICT';
const stale = 'THEMIS_VERSION_CONFLICT';
const changed = 'THEMIS_COLLECTION_CHANGED';

const day = (number: number) => new Date(Date.UTC(2030, 0, number));
const order = (id: number, customer = 'ada', more: Partial<Order> = {}): Order => {
  return { id, customer, placed: day(id), cents: 300n, ...more };
};
const ids = ({ records }: { records: { id: number }[] }) => records.map(({ id }) => id);

function openOrders({ db, prefix }: Pick<Trial, 'db' | 'prefix'>) {
  return db.collection(prefix, {
    schema: typed<Order>(),
    key: ['id'],
    indexes: {
      byCustomer: ['customer', 'placed'],
      byInvoice: { fields: ['invoice'], unique: true },
    },
  });
}

export const collections: Topic = {
  'a record keeps its types, and a put copies it': async ({ db, prefix }) => {
    const things = await db.collection(prefix, { key: ['at', 'serial'] });
    const record = () => ({
      at: new Date(-1),
      serial: -(2n ** 70n),
      bytes: Buffer.of(0, 255),
      nested: new Map([
        [1n, new Set([{ none: undefined, empty: null, list: [Number.NaN, 0.1, 2 ** 53] }])],
      ]),
      marked: `\ufeff${'a long string '.repeat(9)}`,
      constructor: 'a field',
    });
    const given = record();
    const put = things.put(given);
    given.bytes[0] = 1;
    given.nested.clear();
    await put;
    deepStrictEqual(await things.get([new Date(-1), -(2n ** 70n)]), record());
  },

  'a record that would come back changed is refused, with its field': async (trial) => {
    const orders = await openOrders(trial);
    const cycle: Record<string, unknown> = {};
    cycle['self'] = cycle;
    const values = [
      new URL('a:b'),
      () => 1,
      new Date(Number.NaN),
      '\ud800',
      cycle,
      new DataView(new ArrayBuffer(1)),
      JSON.parse('{"__proto__":1}'),
    ];
    for (const note of values) {
      const { code, hints } = await errorOf(orders.put(wrong({ ...order(1), note })));
      assert.equal([code, hints.fields], ['THEMIS_RECORD_INVALID', ['note']]);
    }
    const unsortable = [
      { id: undefined },
      { id: Number.NaN },
      { invoice: {} },
      { invoice: 'x'.repeat(5_000) },
    ];
    for (const fields of [...unsortable, { note: 'x'.repeat(2 ** 20) }]) {
      await refused('THEMIS_RECORD_INVALID', orders.put(wrong({ ...order(1), ...fields })));
    }
    assert.is(await orders.count(), 0);
  },

  'a schema checks every write, and its output is stored': async ({ db, prefix }) => {
    const schemas = [
      z.object({ id: z.number(), stock: z.number().min(0).default(1) }),
      z.object({
        id: z.number(),
        stock: z
          .number()
          .default(1)
          .refine(async (stock) => stock >= 0),
      }),
      valibot.object({
        id: valibot.number(),
        stock: valibot.optional(valibot.pipe(valibot.number(), valibot.minValue(0)), 1),
      }),
    ];
    for (const [at, schema] of schemas.entries()) {
      const goods = await db.collection(`${prefix}${at}`, { schema, key: ['id'] });
      await goods.put({ id: 1 });
      const bad = { id: 1, stock: -1 };
      const inTx = () => db.transaction((tx) => void tx.in(goods).put(bad));
      for (const write of [
        () => goods.put(bad),
        () => goods.putMany([{ id: 2 }, bad]),
        () => goods.update([1], () => bad),
        inTx,
      ]) {
        const { code, hints } = await errorOf(write());
        assert.equal([code, hints.fields], ['THEMIS_RECORD_INVALID', ['stock']]);
      }
      assert.equal((await goods.page()).records, [{ id: 1, stock: 1 }]);
    }
  },

  'an update neither transforms a stored value again, nor loses an unknown field': async ({
    db,
    prefix,
  }) => {
    const newer = await db.collection(prefix, { key: ['id'] });
    const record = { id: 1, name: 'a', cents: 300, lines: [{ sku: 's', tax: 7 }] };
    const base = z.object({ id: z.number(), name: z.string().trim() });
    const cents = z.number().transform((whole) => whole * 100);
    const lines = z.array(z.object({ sku: z.string() }));
    const variants = z.discriminatedUnion('name', [
      base.extend({ name: z.literal('a'), cents: z.number() }),
      base.extend({ name: z.literal('b') }),
    ]);
    const dated = base.extend({ cents, at: z.string().transform((text) => new Date(text)) });
    const renamed = { ...record, name: 'b' };
    const appended = { lines: [...record.lines, { sku: 't' }] };
    // The schema, what the function changes, and the stored record or the refused field.
    const rows: [z.ZodType, object, object | string][] = [
      [base, { name: ' b ', stray: 1 }, renamed],
      [base.extend({ cents, lines }), { name: 'b' }, renamed],
      [base.extend({ added: z.number().default(1) }), {}, { ...record, added: 1 }],
      [variants, { name: 'b' }, { id: 1, name: 'b', lines: record.lines }],
      [base.extend({ cents }), { cents: 301 }, 'cents'],
      [dated, { at: '2030' }, 'cents'],
      [base.extend({ lines }), appended, { ...record, ...appended }],
      [base.extend({ lines }), { lines: [{ sku: 's', tax: 8 }] }, 'lines'],
      [base, { cents: 'unchecked' }, 'cents'],
    ];
    for (const [schema, changes, wanted] of rows) {
      await newer.del([1]);
      const older = await db.collection(prefix, {
        schema: wrong<typeof base>(schema),
        key: ['id'],
      });
      await newer.put(record);
      const updated = older.update([1], (old) => Object.assign(old, changes));
      assert.equal(await updated.catch((error: ThemisError) => error.hints.fields?.[0]), wanted);
    }
  },

  'a query in a transaction does not see the writes after its call': async (trial) => {
    const orders = await openOrders(trial);
    const before = times(260, (id) => order(id));
    await orders.putMany(before);
    await trial.db.transaction(async (tx) => {
      const own = tx.in(orders);
      const [first] = await Promise.all([
        own.by('byCustomer').page({ limit: 2 }),
        own.put(order(1)),
      ]);
      const seen: Order[] = [];
      for await (const one of own.by('byCustomer').values()) {
        if (seen.push(one) > 1) continue;
        await own.putMany([order(257, 'ada', { cents: 1n }), order(258, 'bob')]);
        await own.del([259]);
      }
      assert.equal([first.records, seen], [before.slice(0, 2), before]);
    });
  },

  'bounds may have only the first fields': async (trial) => {
    const orders = await openOrders(trial);
    await orders.putMany([
      order(1),
      order(2),
      order(3, 'ada', { placed: day(2) }),
      order(4),
      order(5, 'ada\0'),
      order(6, 'bob'),
    ]);
    const byCustomer = orders.by('byCustomer');
    const rows: [Parameters<typeof byCustomer.count>[0], number[]][] = [
      [{}, [1, 2, 3, 4, 5, 6]],
      [{ prefix: ['ada'] }, [1, 2, 3, 4]],
      [{ lte: ['ada', day(2)] }, [1, 2, 3]],
      [{ lt: ['ada', day(2)], gte: undefined }, [1]],
      [{ prefix: ['ada'], gt: ['ada', day(2)] }, [4]],
      [{ gt: ['ada'], gte: ['ada'] }, [5, 6]],
    ];
    for (const [range, wanted] of rows) {
      assert.equal(ids(await byCustomer.page(range)), wanted);
      assert.is(await byCustomer.count(range), wanted.length);
      const reversed: number[] = [];
      for await (const { id } of byCustomer.values({ ...range, reverse: true }))
        reversed.unshift(id);
      assert.equal(reversed, wanted);
    }
    assert.equal(ids(await orders.page({ gt: [2], lte: [4], reverse: true })), [4, 3]);
    assert.equal(await orders.getMany([[6], [7]]), [order(6, 'bob'), undefined]);
  },

  'a cursor continues its own range only': async (trial) => {
    const orders = await openOrders(trial);
    await orders.putMany([...times(4, (id) => order(id)), order(9, 'bob')]);
    const byCustomer = orders.by('byCustomer');
    const range = { prefix: ['ada'], reverse: true, limit: 2 } as const;
    const first = await byCustomer.page(range);
    await orders.put(order(5));
    const { cursor } = first;
    const second = await byCustomer.page({ ...range, cursor });
    assert.equal([ids(first), ids(second), second.cursor], [[3, 2], [1, 0], undefined]);
    for (const other of [
      { prefix: ['bob'] },
      { reverse: false },
      { cursor: `${cursor}A` },
      { cursor: '' },
      { cursor: ['a'] },
    ]) {
      await refused(
        'THEMIS_CURSOR_INVALID',
        byCustomer.page(wrong({ ...range, cursor, ...other })),
      );
    }
    await refused('THEMIS_CURSOR_INVALID', orders.page({ cursor }));
  },

  'a unique index admits one of many, and names its field': async (trial) => {
    const orders = await openOrders(trial);
    const other = await openOrders({ ...trial, db: await trial.another() });
    const puts = times(6, (id) =>
      outcome((id % 2 ? orders : other).put(order(id, 'ada', { invoice: 'A' }))),
    );
    assert.equal((await all(puts)).sort(), [...times(5, () => taken), 'ok']);
    const { id = -1 } = (await orders.by('byInvoice').get(['A'])) ?? {};
    await orders.putMany([
      order(7, 'ada', { invoice: 'B' }),
      order(8),
      order(9, 'ada', { invoice: null }),
    ]);
    assert.equal(
      (await errorOf(orders.update([8], (old) => ({ ...old, invoice: 'B' })))).hints.fields,
      ['invoice'],
    );
    await refused(
      taken,
      orders.putMany([10, 11].map((one) => order(one, 'ada', { invoice: 'C' }))),
    );
    await orders.putMany([order(7, 'ada', { invoice: 'A' }), order(id, 'ada', { invoice: 'B' })]);
    assert.equal(ids(await orders.by('byInvoice').page()), [7, id]);
  },

  'one value says absent or this version': async (trial) => {
    const orders = await openOrders(trial);
    const absent = await orders.getEntry([1]);
    const version = await orders.put(order(1), { ifVersion: absent.version });
    assert.equal(await orders.getEntry([1]), { record: order(1), version, expiresMs: undefined });
    await refused(stale, orders.put(order(1), { ifVersion: absent.version }));
    await refused(stale, orders.put(order(1), { ifAbsent: true }));
    await refused(stale, orders.putMany([order(2), order(2)], { ifAbsent: true }));
    await orders.update([1], (old) => old, { ifVersion: version });
    await refused(stale, orders.del([1], { ifVersion: version }));
    await refused(
      stale,
      orders.update([2], (old) => old, { ifVersion: version }),
    );
    await refused(invalid, orders.put(order(1), wrong({ ifVersion: undefined })));
    assert.equal(
      [
        await orders.update([2], () => assert.unreachable() as never),
        await orders.del([1]),
        await orders.del([1]),
      ],
      [undefined, true, false],
    );
  },

  'calls of one key take effect in their order, also in a transaction': async (trial) => {
    const orders = await openOrders(trial);
    const calls = (to: Pick<typeof orders, 'put' | 'update' | 'del'>, id: number) => [
      to.put(order(id, 'a')),
      to.del([id]),
      to.put(order(id, 'b')),
      to.update([id], (old) => ({ ...old, customer: `${old.customer}c` })),
    ];
    await all<unknown>(calls(orders, 1));
    await trial.db.transaction(async (tx) => {
      calls(tx.in(orders), 2);
      const reads = [
        tx.in(orders).get([2]),
        tx
          .in(orders)
          .by('byCustomer')
          .count({ prefix: ['bc'] }),
      ];
      assert.equal(await Promise.all(reads), [order(2, 'bc'), 2]);
    });
    assert.equal((await orders.by('byCustomer').page()).records, [order(1, 'bc'), order(2, 'bc')]);
  },

  'a failed write fails its transaction, even if it is caught': async (trial) => {
    const { db, keys } = trial;
    const orders = await openOrders(trial);
    await orders.put(order(1, 'ada', { invoice: 'A' }));
    const commit = db.transaction(async (tx) => {
      await tx.put(keys[0], 'v');
      await tx.in(orders).clear({ gt: [5] });
      await outcome(tx.in(orders).put(order(2, 'bob', { invoice: 'A' })));
    });
    await refused(taken, commit);
    await refused(
      invalid,
      db.transaction((tx) => tx.in(orders).put(order(3)), { protocol: 'percolator' }),
    );
    await refused(
      'THEMIS_TRANSACTION_NESTED',
      db.transaction(() => orders.put(order(3))),
    );
    assert.equal([await db.get(keys[0]), await orders.count()], [undefined, 1]);
  },

  'entries expire with their record, which keeps its expiry in an update and a build': async ({
    db,
    prefix,
  }) => {
    const items = await openItems(db, prefix, { byCode: itemIndexes.byCode });
    const item = (id: number): Item => ({ id, owner: 'o', code: `c${id}`, tags: ['t'] });
    await items.put(item(1), { ttlMs: hourMs });
    const { expiresMs } = await items.getEntry([1]);
    await items.update([1], (old) => old);
    const indexed = await openItems(db, prefix, itemIndexes);
    const range = { gte: `!$${prefix}!`, lt: `!$${prefix}%`, expiries: true };
    assert.equal(
      (await db.iterator(range).all()).map((entry) => entry.at(2)),
      times(4, () => expiresMs),
    );
    await items.update([1], (old) => old, { ttlMs: 1 });
    await until(
      'it has expired',
      async () => (await indexed.by('byTag').count()) + (await items.count()) === 0,
    );
    await items.put({ ...item(2), code: 'c1' });
    await assertIndexes(db, prefix);
  },

  'a record that cannot be decoded is replaced or deleted with its entries': async ({
    db,
    prefix,
  }) => {
    const items = await openItems(db, prefix, itemIndexes);
    await items.putMany(times(4, (id) => ({ id, owner: 'o', code: `c${id}`, tags: ['t'] })));
    const keyOf = (id: number) => Buffer.concat([Buffer.from(`!$${prefix}!`), encodeTuple([id])]);
    for (const [id, value] of ['', '{"id":1}', large].entries()) {
      await db.put(keyOf(id), value, { keyEncoding: 'buffer' });
    }
    await refused('LEVEL_DECODE_ERROR', items.get([0]));
    await items.put({ id: 0, owner: 'p', code: 'c0', tags: [] });
    await db.transaction((tx) => tx.in(items).del([1]));
    assert.ok(await items.del([2]));
    assert.equal(ids(await items.page()), [0, 3]);
    await assertIndexes(db, prefix);
  },

  'a watch gives typed keys and records': async (trial) => {
    const orders = await openOrders(trial);
    const watch = trial.own(orders.watch({ gte: [1], lte: [1] }));
    await watch.started();
    assert.not(await orders.del([1]));
    await orders.putMany([order(0), order(1), order(2)]);
    await orders.del([1]);
    assert.equal(
      (await take(watch, 2)).flatMap(({ changes }) => changes),
      [
        { type: 'put', key: [1], value: order(1) },
        { type: 'del', key: [1] },
      ],
    );
  },

  'a page sees one point in time': alone(async (trial) => {
    const orders = await openOrders(trial);
    // On a stalled host, a write of the same handle may overtake a page, which then fails.
    const theirs = await openOrders({ ...trial, db: await trial.another() });
    let round = 0;
    const write = () =>
      theirs
        .putMany(
          times(6, (id) =>
            order(id, 'ada', { cents: BigInt(round), placed: day((id + round) % 6) }),
          ),
        )
        .then(() => round++);
    await write();
    await beside([write], async () => {
      while (round < 12) {
        const { records } = await orders.by('byCustomer').page({ prefix: ['ada'] });
        assert.equal(
          records.map(({ placed, cents }) => [placed, cents]),
          times(6, (at) => [day(at), records[0]?.cents]),
        );
      }
    });
  }),

  'an index is built beside a release that does not know it, and resumes': alone(async (trial) => {
    const { db, prefix } = trial;
    const other = await trial.another();
    const old = await openItems(other, prefix);
    await old.putMany(times(600, (id) => ({ id, owner: 'o1', code: `c${id}`, tags: ['t1'] })));
    const [stop, seen] = [new AbortController(), [] as number[]];
    const build = (signal?: AbortSignal) => {
      const onProgress = ({ records }: { records: number }) => seen.push(records) && stop.abort();
      return db.collection<Item>(prefix, {
        key: ['id'],
        indexes: { byTag: itemIndexes.byTag },
        onProgress,
        signal,
      });
    };
    await beside([randomWriter(other, old, 1, false)], async () => {
      await refused('THEMIS_ABORTED', build(stop.signal));
      await build();
      await all([db, other].map((one) => openItems(one, prefix, itemIndexes)));
    });
    assert.equal(seen.slice(0, 2), [256, 512]);
    await assertIndexes(db, prefix);
  }),

  'an index that the records do not fit is not added': async ({ db, prefix }) => {
    const items = await openItems(db, prefix);
    await items.putMany(
      [1, 2].map((id) => ({ id, owner: wrong<string>(id === 1 ? {} : 'o'), code: 'c', tags: [] })),
    );
    await refused(taken, openItems(db, prefix, { byCode: itemIndexes.byCode }));
    const indexes = { fits: ['id'], byCode: itemIndexes.byCode } as const;
    await refused(taken, db.collection(prefix, { key: ['id'], indexes }));
    assert.equal(await db.keys({ prefix: `!$${prefix}$` }).all(), []);
    assert.match(
      (await errorOf(openItems(db, prefix, { byOwner: ['owner'] }))).message,
      'Its key is [1]',
    );
    await items.put({ id: 3, owner: 'o', code: 'c', tags: [] });
    await items.clear({ lt: [3] });
    await assertIndexes(db, prefix);
  },

  'clear resolves with the number of records that it has deleted': alone(async (trial) => {
    const { db, prefix, another } = trial;
    for (const indexes of [{}, { byOwner: ['owner'] }] as const) {
      const name = `${prefix}${Object.keys(indexes).length}`;
      const open = (from: typeof db) => from.collection(name, { key: ['id'], indexes });
      const [items, other] = [await open(db), await open(await another())];
      const fill = () => items.putMany(times(4_500, (id) => ({ id, owner: id % 7 })));
      await fill();
      await items.put({ id: -1, owner: 0 }, { expiresMs: Date.now() - hourMs });
      assert.is(await items.clear({ lt: [3] }), 3);
      assert.is(await db.transaction((tx) => tx.in(items).clear({ lt: [1_100] })), 1_097);
      assert.is(await items.clear({ lt: [1_100] }), 0);
      await fill();
      assert.is(await items.clear(), 4_500);
      await fill();
      const counts = await Promise.all([other.del([4_400]), items.clear(), other.clear()]);
      const deleted = counts.reduce<number>((sum, count) => sum + Number(count), 0);
      assert.is(deleted, 4_500, `each record counts once: ${counts}`);
      assert.is(await items.count(), 0);
      assert.equal(await db.keys({ prefix: `!$${name}$` }).all(), []);
    }
  }),

  'a stored definition changes only by dropIndex': async ({ db, prefix }) => {
    const items = await openItems(db, prefix, itemIndexes);
    await items.put({ id: 1, owner: 'o', tags: ['t'] });
    await refused(changed, db.collection(prefix, { key: ['owner'] }));
    const redefine = () => db.collection(prefix, { key: ['id'], indexes: { byOwner: ['tags'] } });
    await refused(changed, redefine());
    await items.dropIndex('byOwner');
    assert.equal(await db.keys({ prefix: `!$${prefix}$byOwner` }).all(), []);
    assert.is(await (await redefine()).by('byOwner').count({ prefix: ['t'] }), 1);
    const dropped = items.by('byOwner');
    for (const query of [dropped.page(), dropped.count(), dropped.values().next()].map(outcome)) {
      assert.is(await query, changed);
    }
  },

  'a drop deletes all keys of its collection, and no others': async ({ db, prefix }) => {
    const neighbours = [`${prefix}#`, `${prefix}%`];
    for (const name of [prefix, ...neighbours])
      await (await openItems(db, name, itemIndexes)).put({ id: 1, owner: 'o', tags: ['t'] });
    const items = await openItems(db, prefix, itemIndexes);
    assert.equal([await db.dropCollection(prefix), await db.dropCollection(prefix)], [true, false]);
    for (const start of [`!$${prefix}!`, `!$${prefix}$`])
      assert.equal(await db.keys({ prefix: start }).all(), []);
    await refused(changed, items.put({ id: 2, owner: 'o', tags: [] }));
    await refused(changed, items.by('byOwner').count());
    assert.is(await (await db.collection(prefix, { key: ['owner'] })).count(), 0);
    for (const name of neighbours)
      assert.is(await (await openItems(db, name, itemIndexes)).by('byTag').count(), 1);
  },

  'a handle of a dropped collection reads nothing of its successor': async (trial) => {
    const { db, prefix } = trial;
    const other = await trial.another();
    const old = await db.collection(prefix, { key: ['id'] });
    await old.put({ id: 1 });
    const watch = trial.own(old.watch({ gte: [1] }));
    await watch.started();
    await old.get([1]);
    await other.dropCollection(prefix);
    const calls = (to: Omit<typeof old, 'watch'>) => [
      () => to.get([1]),
      () => to.getMany([[1]]),
      () => to.getEntry([1]),
      () => to.page(),
      () => to.count(),
      () => to.values().next(),
      () => to.update([2], (record) => record),
      () => to.put({ id: 1 }),
      () => to.clear({ gt: [5] }),
    ];
    await refused(changed, old.get([1]));
    await (await other.collection(prefix, { key: ['id'] })).put({ id: 1 });
    for (const [at, call] of calls(old).entries()) {
      await refused(changed, call());
      const inTx = db.transaction(async (tx) => await calls(wrong(tx.in(old)))[at]?.());
      await refused(changed, inTx);
    }
    await refused(changed, watch.next());
    await refused(changed, old.watch().started());
    await refused(changed, old.get([1], { snapshot: trial.own(db.snapshot()) }));
  },

  'indexes agree with their records after a kill': marked(
    { forms: lasting, isAlone: true },
    async (trial) => {
      const { db } = await runChild(trial, 'records', 40);
      await assertIndexes(db, trial.prefix);
    },
  ),

  'mistakes are refused': async (trial) => {
    const { db, prefix } = trial;
    const orders = await openOrders(trial);
    const mistakes: (() => unknown)[] = [
      ...['', 'a b', 'a$b', 7].map((name) => () => db.collection(wrong(name), { key: ['id'] })),
      ...[
        undefined,
        { key: 'id' },
        { key: [] },
        { key: ['id'], index: {} },
        { key: ['id'], schema: {} },
      ].map((options) => () => db.collection(prefix, wrong<never>(options))),
      ...[{ a: 'id' }, { a: { fields: ['id'], uniq: true } }, [['id']]].map(
        (indexes) => () => db.collection(prefix, wrong<never>({ key: ['id'], indexes })),
      ),
      ...[7, [], [1, 2]].map((key) => () => orders.get(wrong(key))),
      ...[
        { prefix: undefined },
        { prefix: 7 },
        { limit: 0 },
        { limit: '5' },
        { reverse: 'false' },
        { offset: 1 },
      ].map((options) => () => orders.page(wrong(options))),
      ...[{ gte: undefined }, { prefix: [] }, { where: {} }].map(
        (options) => () => orders.clear(wrong(options)),
      ),
      () => orders.put(order(1), wrong({ ttl: 5 })),
      () => orders.by(wrong<'byInvoice'>('toString')),
    ];
    for (const [at, mistake] of mistakes.entries())
      assert.is(await outcome(mistake), invalid, `${at}`);
  },
};
