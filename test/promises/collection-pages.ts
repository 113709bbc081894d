/** docs/learn/LISTS.md. */
import * as assert from 'uvu/assert';
import { type QueryPage, typed } from '../../src/index.ts';
import { withClock } from '../fixtures/thread-clock.ts';
import { steady } from './forms.ts';
import {
  asAnother,
  hourMs,
  marked,
  outcome,
  refused,
  type Topic,
  type Trial,
  times,
  wrong,
} from './trial.ts';

interface Task {
  id: number;
  user: string;
  title?: string;
  due?: Date | null;
}

const invalid = 'THEMIS_CONFIG_INVALID';
const ada = { prefix: ['ada'] } as const;
const day = (number: number) => new Date(Date.UTC(2030, 0, number));
const task = (id: number, more?: Partial<Task>): Task => ({
  id,
  user: 'ada',
  due: day(id),
  ...more,
});
const ids = ({ records }: QueryPage<{ id?: unknown }>) => records.map(({ id }) => id);

async function openTasks({ db, prefix }: Trial, records: readonly Task[]) {
  const tasks = await db.collection(prefix, {
    schema: typed<Task>(),
    key: ['id'],
    indexes: {
      byDue: ['user', 'due'],
      byTitle: ['user', 'title'],
      first: { fields: ['user', 'due'], nulls: 'first' },
      last: { fields: ['user', 'due'], nulls: 'last', unique: true },
    },
  });
  await tasks.putMany(records);
  return tasks;
}

export const collectionPages: Topic = {
  'an index follows a path, also through arrays': async ({ db, prefix }) => {
    const older = await db.collection(prefix, { key: ['id'] });
    await older.put({ id: 1, contact: { mail: 'a' }, lines: [{ sku: 's' }, { sku: ['t'] }, null] });
    const indexes = {
      byMail: { fields: ['contact.mail'], unique: true },
      bySku: ['lines.sku'],
    } as const;
    const people = await db.collection(prefix, { key: ['id'], indexes });
    await refused('THEMIS_UNIQUE_CONFLICT', older.put({ id: 2, contact: { mail: 'a' } }));
    await older.putMany([
      { id: 2, 'contact.mail': 'b', contact: { mail: 'a' } },
      { id: 3, contact: 'a', lines: new Set([{ sku: 's' }]) },
    ]);
    assert.equal(ids(await people.by('byMail').page()), [1, 2]);
    assert.equal(ids(await people.by('bySku').page()), [1, 3]);
    await older.put({ id: 1, contact: null });
    assert.equal([await people.by('byMail').count(), await people.by('bySku').count()], [1, 1]);
  },

  'an index of format 1 with a dot in a field gets the entries of its path': async ({
    db,
    prefix,
  }) => {
    for (const unique of [false, true]) {
      const [name, old] = [prefix + unique, { fields: ['a.b'], unique } as const];
      const format = async () => JSON.parse(String(await db.get(`!$!${name}`))).format;
      const indexes = [{ name: 'old', ...old, id: 'i', state: 'ready' }];
      await db.put(`!$!${name}`, JSON.stringify({ format: 1, key: ['id'], indexes }));
      const added = { fields: ['id'], nulls: 'first' } as const;
      const before = await db.collection(name, { key: ['id'], indexes: { added } });
      await before.putMany([
        { id: 1, a: { b: 1 } },
        { id: 2, 'a.b': 2 },
      ]);
      assert.is(await format(), 2);
      await before.dropIndex('added');
      assert.equal([await db.count({ prefix: `!$${name}$old!` }), await format()], [1, 1]);
      const things = await db.collection(name, { key: ['id'], indexes: { old } });
      await before.put({ id: 3, a: { b: 3 } });
      assert.equal([ids(await things.by('old').page()), await format()], [[1, 2, 3], 2]);
    }
  },

  'an index that cannot reach the value that it names is refused': async ({ db, prefix }) => {
    const record = { id: 1, mails: ['a'], lines: [{ sku: 's' }], map: new Map([['k', 1]]) };
    const fields = ['mails.0', 'mails[0]', 'lines.*.sku', 'lines[].sku', 'mails.length', 'map.k'];
    const things = await db.collection(prefix, { key: ['id'] });
    const indexed = (field: string) =>
      db.collection(prefix, { key: ['id'], indexes: { by: [field] } });
    await things.put(record);
    for (const field of [...fields, '-id', 'id desc'])
      await refused('THEMIS_RECORD_INVALID', indexed(field));
    await things.put({ id: 1, mails: { 0: 'a' } });
    assert.is(await (await indexed('mails.0')).by('by').count(), 1);
    await refused('THEMIS_RECORD_INVALID', things.put(record));
  },

  'an index with nulls keeps records with an empty field': async (trial) => {
    const empty = [
      task(3, { due: null }),
      { id: 4, user: 'ada' },
      task(5, { due: wrong<Date>([]) }),
    ];
    const tasks = await openTasks(trial, [task(1), task(2), ...empty, task(6, { user: 'ada\0' })]);
    const rows = [
      { bounds: {}, first: [3, 4, 5, 1, 2], last: [1, 2, 3, 4, 5] },
      { bounds: { prefix: ['ada', null] }, first: [3, 4, 5], last: [3, 4, 5] },
      { bounds: { lt: ['ada', day(2)] }, first: [1], last: [1] },
      { bounds: { gt: ['ada', day(1)] }, first: [2], last: [2] },
      { bounds: { gte: ['ada', null], lte: ['ada', day(1)] }, first: [3, 4, 5, 1], last: [] },
    ] as const;
    for (const row of rows) {
      for (const name of ['first', 'last'] as const) {
        assert.equal(ids(await tasks.by(name).page({ ...ada, ...row.bounds })), row[name]);
      }
    }
    assert.equal(ids(await tasks.by('byDue').page(ada)), [1, 2, 3, 4, 5]);
    await tasks.put(task(3));
    await tasks.del([4]);
    assert.is(await tasks.by('last').count({ prefix: ['ada', null] }), 1);
    await refused('THEMIS_UNIQUE_CONFLICT', tasks.put(task(7, { due: day(1) })));
    const changed = { key: ['id'], indexes: { first: ['user', 'due'] } } as const;
    await refused('THEMIS_COLLECTION_CHANGED', trial.db.collection(trial.prefix, changed));
  },

  'startsWith selects the strings that begin so': async (trial) => {
    const titles = ['', 'a', 'a\0', 'a\0b', 'ab', 'aé', 'a\u{10ffff}', 'b'];
    const own = titles.map((title, id) => task(id, { title }));
    const tasks = await openTasks(trial, [...own, task(9, { user: 'adam', title: 'a' })]);
    for (const startsWith of [...titles, 'c']) {
      const { records } = await tasks.by('byTitle').page({ ...ada, startsWith });
      assert.equal(
        records,
        own.filter(({ title }) => title?.startsWith(startsWith)),
      );
    }
    assert.is(await tasks.by('byTitle').count({ startsWith: 'ad' }), 9);
  },

  'cursors lead through a range and back, with any filter': async (trial) => {
    const tasks = await openTasks(trial, [...times(7, task), task(9, { user: 'bob' })]);
    const filter = ({ id }: Task) => id % 5 < 2;
    const rows = [
      { options: {}, pages: ['012', '345', '6'], back: ['345', '012'] },
      { options: { reverse: true }, pages: ['654', '321', '0'], back: ['321', '654'] },
      { options: { filter }, pages: ['015', '6'], back: ['015'] },
      { options: { filter, limit: 4, scanLimit: 7 }, pages: ['0156'], back: [] },
      { options: { filter, scanLimit: 2 }, pages: ['01', '', '5', '6'], back: ['5', '', '01'] },
    ];
    for (const { options, pages, back } of rows) {
      const read = (cursor: string | null | undefined) =>
        tasks.by('byDue').page({ ...ada, limit: 3, ...options, cursor });
      let page = await read(null);
      const seen = [ids(page).join('')];
      for (const link of ['cursor', 'previous', 'cursor'] as const) {
        while (page[link] !== undefined) {
          // A copy has the cursors too, as the JSON for a browser must.
          page = await read({ ...page }[link]);
          seen.push(ids(page).join(''));
        }
      }
      assert.equal(seen, [...pages, ...back, ...pages.slice(1)]);
    }
    await trial.db.transaction(async (tx) => {
      await tx.in(tasks).del([1]);
      assert.equal(ids(await tx.in(tasks).page({ filter })), [0, 5, 6]);
    });
  },

  'a cursor outlasts a moving bound, and stays within the range': async (trial) => {
    const tasks = await openTasks(trial, [...times(6, task), task(9, { user: 'bob' })]);
    const byDue = tasks.by('byDue');
    const { cursor } = await byDue.page({ ...ada, gte: ['ada', day(0)], limit: 2 });
    const rows = [
      [{ gte: ['ada', day(1)] }, [2, 3, 4, 5]],
      [{ gte: ['ada', day(4)], lt: ['ada', day(5)] }, [4]],
      [{ lt: ['ada', day(1)] }, []],
    ] as const;
    for (const [bounds, wanted] of rows) {
      assert.equal(ids(await byDue.page({ ...ada, ...bounds, cursor })), wanted);
    }
    const unprefixed = await byDue.page({ gte: ['ada'], lte: ['ada'], limit: 1 });
    const bob = { gte: ['bob'], lte: ['bob', day(9)], cursor: unprefixed.cursor } as const;
    await refused('THEMIS_CURSOR_INVALID', byDue.page(bob));
    await refused('THEMIS_CURSOR_INVALID', byDue.page({ ...ada, startsWith: 'a', cursor }));
  },

  'a cursor shows no key, and cannot be forged': async (trial) => {
    const { db, prefix } = trial;
    const openMembers = (to: typeof db) =>
      to.collection(prefix, { key: ['mail'], indexes: { byName: ['name'] } });
    const [members, theirs] = [await openMembers(db), await openMembers(await trial.another())];
    await members.putMany(times(3, (at) => ({ mail: `hidden${at}`, name: `hidden${at}` })));
    for (const sorted of [
      (all: typeof members) => all,
      (all: typeof members) => all.by('byName'),
    ]) {
      for (const options of [{ limit: 1 }, { filter: () => false, scanLimit: 1 }]) {
        const { cursor = '' } = await sorted(members).page(options);
        const { records, previous = '' } = await sorted(theirs).page({ cursor });
        assert.is(records.length, 2);
        for (const bytes of [cursor, previous].map((one) => Buffer.from(one, 'base64url'))) {
          assert.not(bytes.includes('hidden'));
          bytes.writeUInt8(bytes.readUInt8(20) ^ 1, 20);
          const forged = { cursor: bytes.toString('base64url') };
          await refused('THEMIS_CURSOR_INVALID', sorted(members).page(forged));
        }
      }
    }
  },

  'a key or bound of another type than its field is refused': async (trial) => {
    const tasks = await openTasks(trial, [task(1), task(2, { due: null })]);
    const upTo = (due: unknown) => ({ ...ada, lte: ['ada', wrong<Date>(due)] }) as const;
    const key = wrong<[number]>(['1']);
    const calls = (to: Omit<typeof tasks, 'watch'>) => [
      () => to.by('first').page(upTo('2030-01-01')),
      () => to.by('first').count(upTo(0)),
      () => to.by('first').values(upTo(0n)).next(),
      () => to.by('first').page({ prefix: [wrong<string>(7)] }),
      () => to.by('first').page({ ...ada, startsWith: '2030' }),
      () => to.get(key),
      () => to.getMany([[1], key]),
      () => to.getEntry(key),
      () => to.update(key, (old) => old),
      () => to.del(key),
      () => to.clear({ gt: key }),
      () => to.clear({ lt: key }),
    ];
    for (const [at, call] of calls(tasks).entries()) {
      await refused(invalid, call());
      const inTx = trial.db.transaction(async (tx) => await calls(wrong(tx.in(tasks)))[at]?.());
      await refused(invalid, inTx);
    }
    await refused(invalid, tasks.watch({ gte: key }).next());
    assert.is(await tasks.count(), 2);
  },

  'the check of types adds no reads to a transaction': marked(
    { forms: steady },
    async ({ db, prefix }) => {
      const runsBy = async (way: string, name: string): Promise<number> => {
        const items = await db.collection(name, { key: ['id'] });
        await items.put({ id: 1 });
        let runs = 0;
        await db.transaction(async (tx) => {
          await (way === 'tx' ? tx.in(items) : items).get([5]);
          if (++runs === 1) await asAnother(() => items.put({ id: 1, isChanged: true }));
          await tx.in(items).put({ id: 5 });
        });
        return runs;
      };
      for (const way of ['tx', 'db']) {
        // A cluster may repeat any run. An added read would repeat the first run of every trial.
        const runs: number[] = [];
        for (const trial of [1, 2, 3]) runs.push(await runsBy(way, prefix + way + trial));
        assert.ok(runs.includes(1), `${way}: ${runs}`);
      }
    },
  ),

  'a bound outside its prefix is refused': async (trial) => {
    const events = await trial.db.collection(trial.prefix, { key: ['tenant', 'time'] });
    await events.putMany([1, 9].map((time) => ({ tenant: 7, time })));
    for (const name of ['gt', 'gte', 'lt', 'lte']) {
      for (const range of [1, 9].map((time) => ({ prefix: [7] as const, [name]: [time] }))) {
        await refused(invalid, events.page(range));
        await refused(invalid, events.count(range));
        await refused(invalid, events.clear(range));
        assert.is(await outcome(() => events.watch(range)), invalid);
      }
    }
    await events.clear({ prefix: [7], lt: [7, 5] });
    assert.equal((await events.page()).records, [{ tenant: 7, time: 9 }]);
  },

  'mistakes are refused': async (trial) => {
    const tasks = await openTasks(trial, [task(1)]);
    for (const options of [
      { startsWith: ['a'] },
      { prefix: ['ada', day(1)], startsWith: 'a' },
      { prefix: ['ada', null] },
      { filter: { id: 1 } },
      { filter: async () => false },
      { scanLimit: 0 },
    ]) {
      await refused(invalid, tasks.by('byDue').page(wrong(options)));
    }
    await refused(invalid, tasks.count(wrong({ filter: () => true })));
    await refused(invalid, tasks.clear({ startsWith: '' }));
    const indexes = { a: { fields: ['id'], nulls: wrong<'last'>(true) } } as const;
    await refused(invalid, trial.db.collection(trial.prefix, { key: ['id'], indexes }));
  },
};

/** These move the wall clock. */
export const expiringPages: Topic = {
  'a page is full, although a record expires after each of its scans': async (trial) => {
    const { db } = trial;
    const tasks = await openTasks(trial, [task(8), task(9)]);
    for (const id of [1, 2, 3]) await tasks.put(task(id), { ttlMs: (id - 0.5) * hourMs });
    const clock = { offsetMs: 0 };
    const getMany = db.getMany.bind(db);
    db.getMany = (keys: string[], options = {}) => {
      clock.offsetMs += hourMs;
      return getMany(keys, options);
    };
    const { signal } = new AbortController();
    const read = () => tasks.by('byDue').page({ ...ada, limit: 1, signal });
    const page = await withClock(clock, read).finally(() => Reflect.deleteProperty(db, 'getMany'));
    assert.equal([ids(page), typeof page.cursor], [[8], 'string']);
  },

  'a page has all or none of the records that expire together': async (trial) => {
    const tasks = await openTasks(trial, [task(8), task(9)]);
    for (const queries of [tasks, tasks.by('byDue')]) {
      await tasks.putMany(times(8, task), { ttlMs: hourMs });
      const clock = { offsetMs: 0 };
      const filter = ({ id }: Task) => {
        clock.offsetMs = 2 * hourMs;
        return id === 0 || id >= 7;
      };
      assert.equal(ids(await withClock(clock, () => queries.page({ limit: 2, filter }))), [8, 9]);
    }
  },
};
