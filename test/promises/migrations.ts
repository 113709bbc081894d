/** docs/learn/SCHEMA-CHANGES.md. */
import * as assert from 'uvu/assert';
import { z } from 'zod';
import type { CollectionOptions, Themis } from '../../src/index.js';
import { lasting } from './forms.js';
import { runChild } from './run-child.js';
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
} from './trial.js';

interface Person {
  id: number;
  cents: number;
  role?: string;
}

type Release = Partial<CollectionOptions<Person, ['id'], Record<string, [keyof Person]>, Person>>;

const changed = 'THEMIS_COLLECTION_CHANGED';
const misfit = 'THEMIS_RECORD_INVALID';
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

  'a migration that fails for the first records names one, and changes nothing': async ({
    db,
    prefix,
  }) => {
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
      assert.match(`${code} ${message}`, new RegExp(`^${misfit} .*${why.source}.*tuple\\[0\\]`));
    }
    await refused(
      changed,
      openPeople(db, prefix, { migrations: { 1: toCents }, indexes: { byCents: ['id'] } }),
    );
    await refused(changed, openPeople(db, prefix, { migrations: { 2: toCents } }));
    await old.put({ id: 1, cents: 1 });
    assert.is(await old.by('byCents').count({ prefix: [1] }), 2);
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
