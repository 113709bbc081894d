/** An index lists each of its records once: docs/learn/COLLECTIONS.md, "Indexes". */
import { DatabaseSync } from 'node:sqlite';
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { seededRandom } from '../../src/runtime/io/index.ts';
import { alone, errorOf, refused, type Topic, times, wrong } from './trial.ts';

type Bounds = Partial<Record<'prefix' | 'gt' | 'gte' | 'lt' | 'lte', number[]>>;

const misfit = 'THEMIS_RECORD_INVALID';
const ids = (records: readonly Record<string, unknown>[]) => records.map(({ id }) => id);
const indexes = {
  scalars: ['a', 'b', 'c'],
  arrayFirst: ['tags', 'b'],
  arrayLast: ['a', 'tags'],
  twoArrays: ['lines.day', 'tags'],
} as const;
const columns = {
  a: "json ->> 'a'",
  b: "json ->> 'b'",
  c: "json ->> 'c'",
  tags: 'tag.value',
  'lines.day': "line.value ->> 'day'",
};
const operators = { prefix: '=', gt: '>', gte: '>=', lt: '<', lte: '<=' };

/** The ids of the records that have a row within the bounds, each at its first such row. */
function sqlAnswer(sql: DatabaseSync, name: keyof typeof indexes, bounds: Bounds, isDown: boolean) {
  const fields = indexes[name].map((field) => columns[field].replace('json', 'things.json'));
  const conditions = Object.entries(bounds).map(
    ([bound, parts]) =>
      `(${fields.slice(0, parts.length)}) ${operators[bound as keyof Bounds]} (${parts})`,
  );
  const direction = isDown ? 'DESC NULLS FIRST' : 'NULLS LAST';
  const order = [...fields, 'things.id'].map((field) => `${field} ${direction}`);
  const rows = sql.prepare(`
    SELECT id FROM (
      SELECT things.id, row_number() OVER (ORDER BY ${order}) AS position FROM things
      LEFT JOIN json_each(things.json, '$.tags') AS tag
      LEFT JOIN json_each(things.json, '$.lines') AS line
      WHERE ${[`${fields[0]} IS NOT NULL`, ...conditions].join(' AND ')}
    ) GROUP BY id ORDER BY min(position)`);
  return ids(rows.all());
}

function generators(seed: number) {
  const random = seededRandom(seed).stream('answers');
  const below = (count: number) => random.below(count);
  const numbers = (count: number) => times(count, () => below(4));
  const field = () => (below(4) === 0 ? null : below(4));
  const thing = () => ({
    id: below(60),
    a: field(),
    ...(below(5) > 0 && { b: field() }),
    c: field(),
    tags: numbers(below(4)),
    lines: numbers(below(3)).map((day) => ({ day })),
  });
  const bounds = (fields: number): Bounds => {
    const prefix = numbers(below(fields));
    const bound = () => [...prefix, ...numbers(1 + below(fields - prefix.length))];
    return {
      ...(prefix.length > 0 && { prefix }),
      ...(below(3) > 0 && { [below(2) ? 'gt' : 'gte']: bound() }),
      ...(below(3) > 1 && { [below(2) ? 'lt' : 'lte']: bound() }),
    };
  };
  return { below, thing, bounds };
}

/** Stores the definition of 0.6.0 for the index `['user', 'due']`. */
async function earlierTasks(db: Themis, name: string) {
  const index = { name: 'byUser', fields: ['user', 'due'], unique: true, id: 'i', state: 'ready' };
  const definition = { format: 1, id: 'c', secret: 's', key: ['id'], indexes: [index] };
  await db.put(`!$!${name}`, JSON.stringify(definition));
  return await db.collection(name, { key: ['id'] });
}

function openTasks(db: Themis, name: string) {
  const byUser = { fields: ['user', 'due'], unique: true } as const;
  return db.collection(name, { key: ['id'], indexes: { byUser } });
}

type Formula = (user: Record<string, unknown>) => unknown;

function openUsers(db: Themis, name: string, computed: Record<string, Formula>, more = {}) {
  const byLogin = { fields: ['login'], unique: true } as const;
  return db.collection(name, { key: ['id'], computed, indexes: { byLogin }, ...more });
}

export const indexAnswers: Topic = {
  'seeded queries have the answers of SQLite': alone(async ({ db, prefix }) => {
    using sql = new DatabaseSync(':memory:');
    sql.exec('CREATE TABLE things (id INTEGER PRIMARY KEY, json TEXT)');
    const things = await db.collection(prefix, { key: ['id'], indexes });
    const { below, thing, bounds } = generators(135);
    for (let round = 0; round < 3; round++) {
      const [written, from] = [times(40, thing), below(50)];
      await things.putMany(written);
      for (const one of written)
        sql.prepare('REPLACE INTO things VALUES (?, ?)').run(one.id, JSON.stringify(one));
      const { changes } = sql.prepare(`DELETE FROM things WHERE id - ? BETWEEN 0 AND 7`).run(from);
      assert.is(await things.clear({ gte: [from], lte: [from + 7] }), changes);
      for (const name of times(4, () => Object.keys(indexes) as (keyof typeof indexes)[]).flat()) {
        const [range, reverse] = [bounds(indexes[name].length), below(2) === 0];
        const wanted = sqlAnswer(sql, name, range, reverse);
        const [index, what] = [things.by(name), JSON.stringify([name, range, reverse])];
        const options = wrong<object>({ ...range, reverse });
        assert.equal(ids(await Array.fromAsync(index.values(options))), wanted, what);
        assert.is(await index.count(wrong<object>(range)), wanted.length, what);
        const limit = 3 + below(9);
        const read = (cursor?: string) => index.page({ ...options, limit, cursor });
        let [page, at] = [await read(), 0];
        for (; ; at += limit, page = await read(page.cursor)) {
          assert.equal(ids(page.records), wanted.slice(at, at + limit), what);
          assert.is(page.cursor !== undefined, at + limit < wanted.length, what);
          if (page.cursor === undefined) break;
        }
        if (at > 0)
          assert.equal(
            ids((await read(page.previous)).records),
            wanted.slice(at - limit, at),
            what,
          );
      }
    }
    await things.clear();
    assert.equal(await db.keys({ prefix: `!$${prefix}$` }).all(), []);
  }),

  'a handle notices the first array that another stores': async (trial) => {
    const open = (db: Themis) =>
      db.collection(trial.prefix, { key: ['id'], indexes: { v: ['v'] } });
    const [counted, paged] = [await open(trial.db), await open(trial.db)];
    await (await open(await trial.another())).put({ id: 1, v: [1, 2] });
    assert.equal(
      [await counted.by('v').count(), ids((await paged.by('v').page()).records)],
      [1, [1]],
    );
    assert.is(await trial.db.transaction((tx) => tx.in(paged).by('v').count()), 1);
  },

  'an index of 0.6.0 gets its records with an empty field': async ({ db, prefix, site }) => {
    const before = await earlierTasks(db, prefix);
    await before.putMany([
      { id: 1, user: 'ada' },
      { id: 2, user: 'ada', due: 5 },
      { id: 3, due: 5 },
    ]);
    const tasks = await openTasks(db, prefix);
    await before.put({ id: 4, user: 'ada', due: null });
    assert.equal(ids((await tasks.by('byUser').page()).records), [2, 1, 4]);
    await refused('THEMIS_UNIQUE_CONFLICT', tasks.put({ id: 5, user: 'ada', due: 5 }));
    // In a cluster, programs of 0.6.0 go on querying their own entries.
    const ofPlainName = () => db.count({ prefix: `!$${prefix}$byUser!` });
    const isKept = site.nodes !== null;
    assert.is(await ofPlainName(), isKept ? 1 : 3);
    await tasks.dropIndex('byUser@0.6');
    assert.equal([await ofPlainName(), await tasks.by('byUser').count()], [isKept ? 0 : 3, 3]);
    await (await earlierTasks(db, `${prefix}2`)).put({ id: 1, user: 'ada', due: 5 });
    await (await openTasks(db, `${prefix}2`)).dropIndex('byUser');
    assert.equal(await db.keys({ prefix: `!$${prefix}2$` }).all(), []);
  },

  'a collection of 0.6.0 opens although a record that its index leaves out does not fit': async ({
    db,
    prefix,
  }) => {
    const before = await earlierTasks(db, prefix);
    await before.putMany([
      { id: 1, user: {} },
      { id: 2, user: 'ada' },
    ]);
    assert.is(await (await openTasks(db, prefix)).by('byUser').count(), 0);
    await before.del([1]);
    assert.is(await (await openTasks(db, prefix)).by('byUser').count(), 1);
  },

  'a changed formula that would hide a record is refused': async ({ db, prefix }) => {
    const login: Formula = ({ folded }) => String(folded).trim();
    const folded: Formula = ({ mail }) => mail;
    const users = await openUsers(db, prefix, { folded, login });
    await users.putMany(times(300, (id) => ({ id, mail: id === 280 ? 'Ada' : `${id}` })));
    const releases: [string, Record<string, Formula>][] = [
      ['login', { folded, login: (user) => String(user['folded']).toLowerCase() }],
      ['folded', { folded: ({ mail }) => String(mail).toLowerCase(), login }],
      ['login', { folded, login: ({ mail } = {}) => String(mail).toLowerCase() }],
    ];
    for (const [field, computed] of releases) {
      for (const dryRun of [true, false]) {
        const { code, hints, message } = await errorOf(openUsers(db, prefix, computed, { dryRun }));
        assert.equal([code, hints.fields], [misfit, [field]]);
        assert.match(message, 'Its key is [280]');
      }
    }
    const migrations = { 1: (user: object) => user };
    const migrated = await openUsers(db, prefix, wrong(releases[0]?.[1]), { migrations });
    assert.is((await migrated.by('byLogin').get(['ada']))?.['id'], 280);
    await refused('THEMIS_UNIQUE_CONFLICT', migrated.put({ id: -1, mail: 'ADA' }));
  },

  'another source of the same formula is compared once, and accepted': async ({ db, prefix }) => {
    let calls = 0;
    const counted = (value: unknown) => (++calls > 0 ? value : null);
    const time = () => Date.now();
    const rows: [Formula, Formula][] = [
      [({ id }) => id, (user) => counted(user['id'])],
      [() => Math.floor(time() / 1e9), () => Math.floor(time() / 1e9) + 1],
      [({ id }) => `${id}${time()}`, (user) => `${user['id']} ${time()}`],
      [({ id }) => `${id}${Math.random()}`, (user) => `${user['id']}${Math.random()}`],
      [({ id }) => `${id}`, (user) => `${user['id']}${new Date().getFullYear()}`],
    ];
    for (const [at, [login, bundled]] of rows.entries()) {
      const name = `${prefix}-${at}`;
      await (await openUsers(db, name, { login, unindexed: ({ id }) => id })).put({ id: 1 });
      const next = () => openUsers(db, name, { login: bundled, unindexed: ({ id }) => `${id}` });
      await next();
      await next();
    }
    assert.is(calls, 1);
  },

  'a dry run finds a changed formula with the same source': async ({ db, prefix }) => {
    const scaled = (rate: number): Record<string, Formula> => ({
      login: ({ id }) => rate * Number(id),
    });
    await (await openUsers(db, prefix, scaled(2))).put({ id: 1 });
    await openUsers(db, prefix, scaled(2), { dryRun: true });
    await refused(misfit, openUsers(db, prefix, scaled(3), { dryRun: true }));
  },

  'a formula of 0.6.0 that gives other values fails only a dry run': async ({ db, prefix }) => {
    await (await openUsers(db, prefix, { login: ({ id }) => id })).put({ id: 1 });
    await db.update(`!$!${prefix}`, (old) => String(old).replace(/"formulas":{.*?},/, ''));
    const computed: Record<string, Formula> = { login: ({ id }) => -Number(id) };
    await openUsers(db, prefix, computed);
    await refused(misfit, openUsers(db, prefix, computed, { dryRun: true }));
  },
};
