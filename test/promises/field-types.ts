/** docs/learn/COLLECTIONS.md, "Types of fields". */
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { all, errorOf, outcome, refused, type Topic, times, wrong } from './trial.ts';

const misfit = 'THEMIS_RECORD_INVALID';
const invalid = 'THEMIS_CONFIG_INVALID';
const values = ['7', 7, 7n, true, new Date(7), Buffer.from('7')];

function openThings(db: Themis, name: string, more: object = {}) {
  return db.collection(name, { key: ['id'], indexes: { byV: ['v'] }, ...more });
}

/** Leaves the definition as 0.6.0 writes it. */
async function forgetTypes(db: Themis, name: string): Promise<void> {
  await db.update(`!$!${name}`, (old) =>
    JSON.stringify({ ...JSON.parse(String(old)), types: undefined }),
  );
}

export const fieldTypes: Topic = {
  'a field keeps the type of its first value': async ({ db, prefix }) => {
    for (const [at, v] of values.entries()) {
      const things = await openThings(db, `${prefix}-${at}`);
      await things.putMany([{ id: 0 }, { id: 1, v: null }, { id: 2, v: [] }, { id: 3, v }]);
      for (const other of values.filter((one) => one !== v)) {
        await refused(misfit, things.put({ id: 4, v: other }));
        await refused(invalid, things.by('byV').count({ gte: [other] }));
      }
      assert.is(await things.count(), 4);
    }
  },

  'every write checks keys, elements and paths': async ({ db, prefix }) => {
    const things = await openThings(db, prefix, { indexes: { by: ['v', 'lines.sku'] } });
    const good = { id: 1, v: 1, lines: [{ sku: 's' }] };
    await things.put(good);
    const rows = [
      ['id', { ...good, id: '1' }],
      ['v', { ...good, v: '1' }],
      ['v', { ...good, v: new Set([1, '1']) }],
      ['lines.sku', { ...good, lines: [{ sku: 's' }, { sku: 5 }] }],
    ] as const;
    for (const [field, value] of rows) {
      const writes: (() => Promise<unknown>)[] = [
        () => things.put(value),
        () => things.putMany([{ id: 2 }, value]),
        () => db.transaction((tx) => tx.in(things).put(value)),
        () => db.commit([{ type: 'put', collection: things, value }]),
        () => things.upsert([1], () => value),
      ];
      for (const write of writes) {
        const { code, hints } = await errorOf(write());
        assert.equal([code, hints.fields], [misfit, [field]]);
      }
    }
    await refused(
      invalid,
      things.upsert(['1'], () => ({ id: '1' })),
    );
    await refused(invalid, db.commit([{ type: 'del', collection: things, key: ['1'] }]));
    const check = { type: 'check', collection: things, key: ['1'], ifAbsent: true } as const;
    await refused(invalid, db.commit([check]));
    assert.equal((await things.page()).records, [good]);
  },

  'of concurrent first writes, only one type is stored': async (trial) => {
    const handles = [trial.db, await trial.another()];
    const [one, other] = await all(handles.map((db) => openThings(db, trial.prefix)));
    const puts = times(8, (id) =>
      (id % 2 ? one : other)?.put({ id, v: id % 4 < 2 ? id : `${id}` }),
    );
    const codes = await all(puts.map((put) => outcome(wrong(put))));
    assert.equal(codes.sort(), [...times(4, () => misfit), ...times(4, () => 'ok')]);
    assert.is(new Set((await one?.page())?.records.map(({ v }) => typeof v)).size, 1);
  },

  'a handle follows the types that another has stored': async (trial) => {
    const { db, prefix } = trial;
    const things = await openThings(db, prefix);
    const theirs = await openThings(await trial.another(), prefix, { types: { v: ['date'] } });
    await things.put({ id: 1, v: 1 });
    await refused(invalid, theirs.get(['1']));
    await theirs.put({ id: 2, v: new Date(2) });
    assert.is((await things.by('byV').get([new Date(2)]))?.['id'], 2);
    await things.put({ id: 3, v: new Date(3) });
  },

  'a write that fails leaves no type': async ({ db, prefix }) => {
    const things = await openThings(db, prefix);
    const [text, number] = [
      { id: 'a', v: 'a' },
      { id: 1, v: 1 },
    ];
    const aborted = db.transaction(async (tx) => {
      await tx.in(things).put(text);
      await refused(invalid, tx.in(things).get([1]));
      throw new Error('stop');
    });
    assert.is((await errorOf(aborted)).message, 'stop');
    await refused(misfit, things.putMany([text, number]));
    const both = [text, number].map(
      (value) => ({ type: 'put', collection: things, value }) as const,
    );
    await refused(misfit, db.commit(both));
    assert.is(await things.get([1]), undefined);
    await things.put(number);
    await refused(misfit, things.put(text));
  },

  'a declared union takes each of its types before it is stored': async ({ db, prefix }) => {
    const union = ['string', 'number'];
    const things = await openThings(db, prefix, { types: { id: union, v: union } });
    await refused(misfit, things.put({ id: true }));
    await things.put({ id: 1, v: 1 });
    assert.equal(
      [await things.get(['1']), await things.del(['1']), await things.count({ prefix: ['1'] })],
      [undefined, false, 0],
    );
    assert.is(await things.by('byV').count({ startsWith: '1' }), 0);
    await things.upsert(['1'], () => ({ id: '1', v: '1' }));
    assert.is(await things.by('byV').count({ gte: [''], lte: [1] }), 2);
    await refused(invalid, things.get([1n]));
    await refused(invalid, things.clear({ lt: [1] }));
    for (const types of [{ w: union }, { v: 'string' }, { v: [] }, { v: ['null'] }, union])
      await refused(invalid, openThings(db, prefix, { types }));
  },

  'stored records give a new index, and an earlier collection, their types': async (trial) => {
    const { db, prefix } = trial;
    const plain = await db.collection(prefix, { key: ['id'] });
    await plain.putMany(times(300, (id) => ({ id, v: id === 280 ? 'a' : id })));
    for (const id of [300, 301]) {
      const things = await openThings(db, prefix);
      await things.putMany([
        { id, v: 'b' },
        { id: -id, v: 1 },
      ]);
      await refused(misfit, plain.put({ id, v: true }));
      await refused(misfit, things.put({ id: 'a' }));
      await forgetTypes(db, prefix);
      await plain.clear({ gte: [300] });
    }
  },

  'a migration that is a function, and a drop, renew the types': async ({ db, prefix }) => {
    await (await openThings(db, prefix)).put({ id: 1, v: '2030-01-01' });
    const migrations = { 1: (old: { v: string }) => ({ ...old, v: new Date(old.v) }) };
    const things = await openThings(db, prefix, { migrations });
    await things.put({ id: 2, v: new Date(0) });
    await refused(misfit, things.put({ id: 3, v: '2030-01-01' }));
    await things.dropIndex('byV');
    await things.putMany([1, 2].map((id) => ({ id, v: id })));
    const again = await openThings(db, prefix, { migrations });
    await refused(misfit, again.put({ id: 3, v: new Date(0) }));
  },
};
