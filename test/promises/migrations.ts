/** docs/learn/SCHEMA-CHANGES.md. */
import * as assert from 'uvu/assert';
import { z } from 'zod';
import type { CollectionOptions, Themis } from '../../src/index.ts';
import { lasting } from './forms.ts';
import { runChild } from './run-child.ts';
import {
  alone,
  beside,
  errorOf,
  hourMs,
  marked,
  outcome,
  refused,
  type Topic,
  take,
  times,
  wrong,
} from './trial.ts';

interface Person {
  id: number;
  cents: number;
  role?: string;
}

type Release = Partial<CollectionOptions<Person, ['id'], Record<string, [keyof Person]>, Person>>;

const changed = 'THEMIS_COLLECTION_CHANGED';
const misfit = 'THEMIS_RECORD_INVALID';
const taken = 'THEMIS_UNIQUE_CONFLICT';
/** More than one step of a pass. */
const crowd = 270;

const roles = { defaults: { role: 'member' } };
const toCents = (person: Person): Person => ({ ...person, cents: person.cents * 100 });
const raise = (person: Person): Person => ({ ...person, cents: person.cents + 1 });

function openPeople(db: Themis, name: string, release: Release = {}) {
  return db.collection<Person>(name, { key: ['id'], indexes: { byCents: ['cents'] }, ...release });
}

async function firstRelease(db: Themis, name: string, count: number) {
  const people = await openPeople(db, name, {
    schema: z.object({ id: z.number(), cents: z.number() }),
  });
  await people.putMany(times(count, (id) => ({ id, cents: 1 })));
  return people;
}

/** Stops a migration after its first step. */
async function interrupt(db: Themis, name: string, release: Release): Promise<void> {
  const stop = new AbortController();
  await refused(
    'THEMIS_ABORTED',
    openPeople(db, name, { ...release, signal: stop.signal, onMigration: () => stop.abort() }),
  );
}

export const migrations: Topic = {
  'the previous release reads and writes during and after a migration of defaults': alone(
    async ({ db, prefix, another }) => {
      const old = await firstRelease(await another(), prefix, crowd);
      const release: Release = { migrations: { 1: roles }, indexes: { byRole: ['role'] } };
      let rounds = 0;
      const work = async (): Promise<void> => {
        await old.put({ id: -++rounds, cents: 1 });
        await old.update([crowd - 1], raise);
        assert.is((await old.by('byCents').get([1 + rounds]))?.id, crowd - 1);
      };
      await interrupt(db, prefix, release);
      await work();
      await beside([work], () => openPeople(db, prefix, release));
      const people = await openPeople(db, prefix, release);
      await people.update([crowd - 1], (person) => ({ ...person, role: 'admin' }));
      await work();
      assert.equal(await people.by('byRole').get(['admin']), {
        id: crowd - 1,
        cents: 1 + rounds,
        role: 'admin',
      });
      assert.is(await people.by('byRole').count({ prefix: ['member'] }), crowd + rounds - 1);
      const version = await (await openPeople(db, prefix)).put({ id: 0, cents: 0 });
      assert.ok(await people.del([0], { ifVersion: version }));
    },
  ),

  'a function reaches each record once, and the previous release is right or refused': alone(
    async ({ db, prefix, another }) => {
      const other = await another();
      const old = await firstRelease(other, prefix, crowd);
      const seen: number[] = [];
      const release: Release = {
        migrations: { 1: toCents, 2: roles },
        onMigration: ({ records }) => seen.push(records),
      };
      await interrupt(db, prefix, release);
      const shutOut = [
        () => old.get([0]),
        () => old.getMany([[0]]),
        () => old.getEntry([0]),
        () => old.page(),
        () => old.values().next(),
        () => old.by('byCents').page({ prefix: [1] }),
        () => old.by('byCents').count({ prefix: [1] }),
        () => old.put({ id: -1, cents: 1 }),
        () => old.put({ id: 0, cents: 1 }),
        () => old.update([0], raise),
        () => other.transaction((tx) => tx.in(old).putMany([{ id: -1, cents: 1 }])),
      ];
      for (const use of shutOut) assert.is(await outcome(use), changed, `${use}`);
      assert.equal(await old.update([crowd - 1], raise), { id: crowd - 1, cents: 2 });
      assert.ok(await old.del([1]));
      const [people] = await Promise.all([
        openPeople(db, prefix, release),
        openPeople(other, prefix, release),
      ]);
      assert.equal([...new Set(seen)], [crowd]);
      const wanted = times(crowd, (id) => ({
        id,
        cents: id === crowd - 1 ? 200 : 100,
        role: 'member',
      })).toSpliced(1, 1);
      assert.equal((await people.by('byCents').page({ limit: crowd })).records, wanted);
      assert.is(await people.by('byCents').count(), wanted.length);
      for (const use of [...shutOut, () => openPeople(db, prefix)])
        assert.is(await outcome(use), changed, `${use}`);
    },
  ),

  'migrations reach each record once through a kill': marked(
    { forms: lasting, isAlone: true },
    async (trial) => {
      await firstRelease(trial.db, trial.prefix, crowd);
      const { db, lines } = await runChild(trial, 'migrations', 1);
      const last = Number(lines.at(-1)) + 2;
      const numbered = Object.fromEntries(times(last, (at) => [at + 1, raise]));
      const byCents = (await openPeople(db, trial.prefix, { migrations: numbered })).by('byCents');
      assert.equal(
        [await byCents.count({ prefix: [1 + last] }), await byCents.count()],
        [crowd, crowd],
      );
    },
  ),

  'snapshots and watches give no record in another shape, and expiries stay': async ({
    db,
    prefix,
    own,
    takeSnapshot,
  }) => {
    const old = await openPeople(db, prefix);
    const oldWatch = own(old.watch());
    const since = await oldWatch.started();
    await old.put({ id: 1, cents: 1 }, { ttlMs: hourMs });
    const { expiresMs } = await old.getEntry([1]);
    const snapshot = await takeSnapshot();
    const people = await openPeople(db, prefix, { migrations: { 1: roles, 2: toCents } });
    const record = { id: 1, cents: 100, role: 'member' };
    assert.equal(
      [await people.get([1], { snapshot }), ...(await people.page({ snapshot })).records],
      [record, record],
    );
    await refused(changed, people.by('byCents').count({ prefix: [100], snapshot }));
    const commits = await take(own(people.watch({ since })), 2);
    assert.equal(
      commits.map(({ changes }) => changes[0]?.value),
      [record, record],
    );
    await take(oldWatch, 1);
    await refused(changed, oldWatch.next());
    const range = { gte: `!$${prefix}!`, lt: `!$${prefix}%`, expiries: true, values: false };
    assert.equal(
      (await db.iterator(range).all()).map((entry) => entry.at(2)),
      [expiresMs, expiresMs],
    );
  },

  'a migration that fails names its record, and changes nothing': async ({ db, prefix }) => {
    const old = await firstRelease(db, prefix, 1);
    const schema = z.object({
      id: z.number(),
      cents: z.number(),
      role: z.string().default('member'),
    });
    const rows: [(person: Person) => unknown, RegExp][] = [
      [() => JSON.parse(''), /Migration 1 threw/],
      [() => undefined, /returned undefined/],
      [async (person) => person, /synchronously/],
      [(person) => ({ ...person, id: 7 }), /another key/],
      [(person) => ({ ...person, role: 7 }), /fails its schema at role/],
      [(person) => person, /lacks role/],
    ];
    for (const [change, why] of rows) {
      const { code, message } = await errorOf(
        openPeople(db, prefix, wrong({ schema, migrations: { 1: change } })),
      );
      assert.match(`${code} ${message}`, new RegExp(`^${misfit} .*${why.source}.*key is \\[0\\]`));
    }
    await refused(
      changed,
      openPeople(db, prefix, { migrations: { 1: toCents }, indexes: { byCents: ['id'] } }),
    );
    await refused(changed, openPeople(db, prefix, { migrations: { 2: toCents } }));
    await old.put({ id: 1, cents: 1 });
    assert.is(await old.by('byCents').count({ prefix: [1] }), 2);
  },

  'a release that fails its rehearsal names the records, and writes nothing': async ({
    db,
    prefix,
  }) => {
    const old = await firstRelease(db, prefix, crowd);
    await old.putMany([265, 268].map((id) => ({ id, cents: 0 })));
    const contents = async () => [
      await db.get(`!$!${prefix}`),
      await db
        .iterator({
          gte: `!$${prefix}!`,
          lt: `!$${prefix}%`,
          keyEncoding: 'buffer',
          valueEncoding: 'hex',
        })
        .all(),
    ];
    const before = await contents();
    const inverse = ({ cents }: Person) => 1n / BigInt(cents);
    const code = ({ id, cents }: Person) => (cents === 0 ? 7 : id);
    const unique = { byCode: { fields: ['code'], unique: true } };
    const positive = z.object({ id: z.number(), cents: z.number().positive() });
    const rows: [release: object, code: string, fields: string[]][] = [
      [{ migrations: { 1: (one: Person) => ({ ...one, inverse: inverse(one) }) } }, misfit, []],
      [{ migrations: { 1: roles }, computed: { inverse } }, misfit, ['inverse']],
      [{ computed: { inverse } }, misfit, ['inverse']],
      [{ migrations: { 1: roles }, schema: positive }, misfit, ['cents']],
      [{ migrations: { 1: roles }, schema: positive.refine(async () => true) }, misfit, ['cents']],
      [
        { migrations: { 1: (one: Person) => ({ ...one, cents: one.cents || {} }) } },
        misfit,
        ['cents'],
      ],
      [{ migrations: { 1: roles }, computed: { code }, indexes: unique }, taken, ['code']],
      [{ schema: positive, dryRun: true }, misfit, ['cents']],
    ];
    for (const [at, [release, wanted, fields]] of rows.entries()) {
      const error = await errorOf(
        openPeople(db, prefix, { dryRun: at % 2 === 1, ...wrong<object>(release) } as Release),
      );
      assert.equal(
        [error.code, error.hints.fields, error.hints.keys],
        [wanted, fields, [[265], [268]]],
        `row ${at}`,
      );
    }
    const dryRun = { key: ['id'], migrations: { 1: toCents }, dryRun: true } as const;
    assert.is(await db.collection(prefix, dryRun), undefined);
    assert.equal(await contents(), before);
    await db.collection(`${prefix}-new`, dryRun);
    assert.not(await db.has(`!$!${prefix}-new`));
  },

  'the previous release can fix a record that it has written after the rehearsal': async ({
    db,
    prefix,
  }) => {
    const old = await firstRelease(db, prefix, crowd);
    const release = (onMigration?: () => unknown) =>
      db.collection(prefix, {
        key: ['id'],
        computed: { code: ({ id, cents }) => (cents === 0 ? 7 : id) },
        indexes: { byCode: { fields: ['code'], unique: true } },
        migrations: { 1: roles },
        ...(onMigration && { onMigration }),
      });
    const error = await errorOf(release(() => old.put({ id: crowd - 1, cents: 0 })));
    assert.match(`${error.code} ${error.message}`, `${taken} The record [${crowd - 1}]`);
    assert.match(error.message, `the upgrade of ${prefix} is unfinished`);
    assert.equal(await db.keys({ prefix: `!$${prefix}$byCode` }).all(), []);
    await (await openPeople(db, prefix)).update([crowd - 1], raise);
    assert.is(await (await release()).by('byCode').count(), crowd);
  },

  'a function may move unique values between records': async ({ db, prefix }) => {
    const indexes = { byCents: { fields: ['cents'], unique: true } } as const;
    const release = (numbered = {}) =>
      db.collection<Person>(prefix, { key: ['id'], indexes, migrations: numbered });
    await (await release()).putMany(times(crowd, (id) => ({ id, cents: id })));
    const { records } = await (await release({ 1: raise }))
      .by('byCents')
      .page({ limit: crowd + 1 });
    assert.equal(
      records,
      times(crowd, (id) => ({ id, cents: id + 1 })),
    );
    const halve = (person: Person) => ({ ...person, cents: person.cents >> 1 });
    await refused(taken, release({ 2: halve }));
    await (await release({ 1: raise })).put({ id: -1, cents: 0 });
  },

  'a function drops an index that is left out only if its results do not fit': async ({
    db,
    prefix,
  }) => {
    const indexes = {
      byCents: ['cents'],
      byId: ['id'],
      byOne: { fields: ['cents'], unique: true },
    } as const;
    const old = await db.collection(prefix, { key: ['id'], indexes });
    await old.put({ id: 1, cents: 5 });
    const migrations = { 1: ({ id, cents }: Person) => ({ id, cents: { net: cents } }) };
    const release = () =>
      db.collection(prefix, { key: ['id'], indexes: { byNet: ['cents.net'] }, migrations });
    assert.match((await errorOf(release())).message, 'in the index byOne');
    await old.dropIndex('byOne');
    assert.equal(await (await release()).by('byNet').get([5]), { id: 1, cents: { net: 5 } });
    const counts = ['byCents', 'byId'].map((name) => db.count({ prefix: `!$${prefix}$${name}!` }));
    assert.equal(await Promise.all(counts), [0, 1]);
  },

  'a migration that differs from the stored one of its number is refused': async ({
    db,
    prefix,
  }) => {
    await firstRelease(db, prefix, 1);
    const first = (ms: number) => ({ defaults: { role: 'member', since: new Date(ms) } });
    const release = (numbered: object) =>
      outcome(() => openPeople(db, prefix, wrong({ migrations: numbered })));
    const others = [toCents, roles, { defaults: { ...first(0).defaults, team: 'none' } }];
    await openPeople(db, prefix, { migrations: { 1: first(1) } });
    assert.is(await release({ 1: { defaults: { ...first(1).defaults, role: 'guest' } } }), changed);
    for (const later of [{}, { 2: toCents }]) {
      await openPeople(db, prefix, { migrations: { 1: first(1), ...later } });
      for (const other of others) assert.is(await release({ 1: other, ...later }), changed);
    }
    assert.is(await release({ 2: roles }), changed);
    assert.is(
      await release({ 2: toCents, 3: { defaults: { 'a.b': 1 } } }),
      'THEMIS_CONFIG_INVALID',
    );
    const reordered = { defaults: { since: new Date(2), role: 'a setting' } };
    const people = await openPeople(db, prefix, { migrations: { 1: reordered, 2: toCents } });
    assert.is((await people.get([0]))?.cents, 100);
  },

  'a computed field that reads itself is refused, and erases nothing': async ({ db, prefix }) => {
    const hooks = [
      ({ role }: Person) => role?.toLowerCase(),
      ({ id, ...rest }: Person) => rest.role?.toLowerCase(),
      ({ role }: Person) => role ?? `${Math.random()}`,
      ({ role }: Person) => role?.toLowerCase() ?? `${Math.random()}`,
      ({ role }: Person) => (role as string).toLowerCase(),
      ({ role }: Person) => `${role}${Math.random()}`,
      ({ role }: Person) => [role, Math.random()],
      ({ role }: Person) => (role === 'Admin' ? 'admin' : 'guest'),
      ({ role }: Person) => (typeof role === 'string' ? role.toLowerCase() : `${Math.random()}`),
      ({ id, ...rest }: Person) => rest.role ?? `${Math.random()}`,
      (person: Person) => (structuredClone(person).role ?? 'none').toLowerCase(),
    ];
    const person = { id: 1, cents: 1, role: 'Admin' };
    const old = await openPeople(db, prefix);
    await old.put(person);
    for (const role of hooks) {
      const empty = await openPeople(db, `${prefix}-new`, { computed: { role } });
      await refused(misfit, empty.put(person));
      for (const numbered of [{}, { 1: raise }, { 1: roles }])
        await refused(misfit, openPeople(db, prefix, { computed: { role }, migrations: numbered }));
      assert.equal([await old.get([1]), await empty.count()], [person, 0]);
    }
  },

  'a computed field of the whole record does not read its earlier value': async ({
    db,
    prefix,
  }) => {
    const computed = { role: (person: Person) => Object.values(person).join() };
    const people = await openPeople(db, prefix, { computed });
    await people.put({ id: 1, cents: 1 });
    await people.put({ id: 1, cents: 2, role: '1,1' });
    assert.is((await people.get([1]))?.role, '1,2');
  },

  'a computed field may name itself to leave itself out': async ({ db, prefix }) => {
    const computed = { role: ({ id, role, ...rest }: Person) => Object.values(rest).join() };
    const people = await openPeople(db, prefix, { computed });
    await people.put({ id: 1, cents: 1 });
    await people.update([1], (person) => ({ ...person, cents: 2 }));
    const later = await openPeople(db, prefix, { computed, migrations: { 1: raise } });
    assert.equal(await later.get([1]), { id: 1, cents: 3, role: '3' });
  },

  'a computed field that reads itself works while it loses nothing': async ({ db, prefix }) => {
    const computed = { role: ({ role, cents }: Person) => role ?? `${cents}` };
    const people = await openPeople(db, prefix, { computed });
    await people.put({ id: 1, cents: 1 });
    await people.update([1], (person) => ({ ...person }));
    await refused(
      misfit,
      people.update([1], (person) => ({ ...person, cents: 2 })),
    );
    assert.equal(await people.get([1]), { id: 1, cents: 1, role: '1' });
  },

  'a computed field that leaves itself out may use the time, or be random': async (trial) => {
    const { db, prefix } = trial;
    let runs = 0;
    for (const [at, noise] of [Math.random, () => Math.floor(++runs / 3)].entries()) {
      const computed = { role: ({ role, ...rest }: Person) => `${rest.cents} ${noise()}` };
      const people = await openPeople(db, `${prefix}-${at}`, { computed });
      await people.putMany(times(20, (id) => ({ id, cents: 1, role: 'earlier' })));
      await people.update([1], (person) => ({ ...person, cents: 2 }));
      const later = await openPeople(db, `${prefix}-${at}`, { computed, migrations: { 1: raise } });
      assert.match((await later.get([1]))?.role ?? '', /^3 /);
    }
  },

  'a migration that would miss the values of a computed field is refused': async ({
    db,
    prefix,
  }) => {
    const old = await openPeople(db, prefix);
    const people = times(40, (id) => ({ id, cents: 1, role: 'by hand' }));
    await old.putMany(people);
    const release = (change: (person: Person) => object) =>
      openPeople(db, prefix, { computed: { role: () => 'none' }, migrations: { 1: change } });
    await refused(
      misfit,
      release(({ cents, ...rest }) => ({ ...rest, cents, at: Math.random(), title: rest.role })),
    );
    assert.equal((await old.page()).records, people);
    await release((person) => ({ ...person, all: { ...person }, isChosen: Math.random() < 0.5 }));
  },

  'a watch marks the puts of a migration, and no others': async ({ db, prefix, own }) => {
    const old = await firstRelease(db, prefix, 1);
    const watches = [own(old.watch()), own(old.watch({ values: false }))] as const;
    await Promise.all(watches.map((watch) => watch.started()));
    const people = await openPeople(db, prefix, { migrations: { 1: roles } });
    await old.put({ id: 0, cents: 2 });
    await people.update([0], (person) => raise(person as Person));
    await openPeople(db, prefix, { migrations: { 1: roles, 2: { defaults: { zone: 1 } } } });
    await people.del([0]);
    const [withValues, withKeys] = [await take(watches[0], 5), await take(watches[1], 5)];
    const marks = [1, undefined, undefined, 2, undefined];
    assert.equal(
      withValues.map(({ changes: [one] }) => [one?.migration, one?.value?.cents]),
      [1, 2, 3, 3, undefined].map((cents, at) => [marks[at], cents]),
    );
    assert.equal(
      withKeys.map(({ changes: [one] }) => [one?.migration, one?.value]),
      marks.map((mark) => [mark, undefined]),
    );
  },

  'a watch names the migration that fails for an earlier version': async ({ db, prefix, own }) => {
    const old = await openPeople(db, prefix);
    const since = await own(old.watch()).started();
    for (const cents of [0, 1]) await old.put({ id: 1, cents });
    const invert = (person: Person) => ({ ...person, inverse: 1n / BigInt(person.cents) });
    const people = await openPeople(db, prefix, { migrations: { 1: invert } });
    const { message } = await errorOf(own(people.watch({ since })).next());
    const [, skipped = ''] = /Migration 1 threw.*since: '(.*)'/.exec(message) ?? [];
    const [commit] = await take(own(people.watch({ since: skipped })), 1);
    assert.is(commit?.changes[0]?.value?.cents, 1);
  },

  'a new collection runs no migration, and a program may drop those that have run': async ({
    db,
    prefix,
  }) => {
    await (await openPeople(db, prefix, { migrations: { 1: toCents } })).put({ id: 1, cents: 1 });
    const people = await openPeople(db, prefix, { migrations: { 2: raise } });
    assert.equal(await people.get([1]), { id: 1, cents: 2 });
    const mistakes = [
      [raise],
      { 0: raise },
      { 1: raise, 3: raise },
      { one: raise },
      { 65536: raise },
      { 1: {} },
      { 1: roles.defaults },
      null,
    ];
    for (const options of [
      ...mistakes.map((one) => ({ migrations: one })),
      { computed: { a: 1 } },
      { onMigration: 1 },
    ]) {
      await refused('THEMIS_CONFIG_INVALID', openPeople(db, prefix, wrong(options)));
    }
  },

  'a migration that depends on the releases beside it is refused': async ({ db, prefix }) => {
    type Town = { id: number; name: string; slug?: string };
    const release = (slug: (town: Town) => string, numbered: object) =>
      db.collection(
        prefix,
        wrong<never>({ key: ['id'], computed: { slug }, migrations: numbered }),
      );
    const lower = ({ name }: Town) => name.toLowerCase();
    const upper = ({ name }: Town) => name.toUpperCase();
    const same = (town: Town) => town;
    await (await db.collection(prefix, { key: ['id'] })).put({ id: 1, name: 'Ulm' });
    const linked = (town: Town) => ({ ...town, link: `/${town.slug}` });
    await refused('THEMIS_RECORD_INVALID', release(lower, { 1: same, 2: linked }));
    await release(lower, { 1: same });
    await refused('THEMIS_RECORD_INVALID', release(lower, { 1: same, 2: linked }));
    await release(lower, { 1: same, 2: same });
    await refused('THEMIS_RECORD_INVALID', release(upper, { 2: same, 3: { defaults: {} } }));
    await release(lower, { 2: same, 3: { defaults: {} } });
    const { records } = await (await release(upper, { 4: same })).page();
    assert.equal(records, [{ id: 1, name: 'Ulm', slug: 'ULM' }]);
  },

  'every write and migration sets the computed fields': async ({ db, prefix }) => {
    let clock = 0;
    const release = (fold: (name: string) => string, numbered = {}) =>
      db.collection(prefix, {
        schema: z.strictObject({ id: z.number(), name: z.string().trim() }),
        key: ['id'],
        indexes: { bySearch: ['search'] },
        computed: {
          search: ({ name }) => fold(name),
          changed: (_, kept?: number) => kept ?? clock,
        },
        migrations: numbered,
      });
    const old = await release((name) => name.toLowerCase());
    const writes = [
      (name: string) => old.upsert([1], () => ({ id: 1, name })),
      (name: string) => old.put(wrong({ id: 1, name, search: 'given', changed: 0 })),
      (name: string) => old.putMany([{ id: 1, name }]),
      (name: string) =>
        db.transaction((tx) => tx.in(old).update([1], (town) => ({ ...town, name }))),
    ];
    for (const write of writes) {
      await write(` Köln${++clock}`);
      assert.is((await old.by('bySearch').get([`köln${clock}`]))?.changed, clock);
    }
    await refused(
      changed,
      (await db.collection(prefix, { key: ['id'] })).put({ id: 2, name: 'Ulm' }),
    );
    clock++;
    const towns = await release((name) => name.toLowerCase().replace('ö', 'o'), {
      1: (town: object) => town,
    });
    assert.equal(await towns.by('bySearch').get(['koln4']), {
      id: 1,
      name: 'Köln4',
      search: 'koln4',
      changed: 4,
    });
  },
};
