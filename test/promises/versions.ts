/** "Conditional writes" of docs/learn/TRANSACTIONS.md: writes that return their version. */
import * as assert from 'uvu/assert';
import { open, openMemory } from '../../src/index.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import {
  all,
  del,
  hourMs,
  large,
  marked,
  outcome,
  put,
  refused,
  type Topic,
  take,
  times,
  wrong,
} from './trial.ts';

export const versions: Topic = {
  'a put returns the version that reads give and conditions accept': async ({ db, keys }) => {
    for (const [at, key] of keys.entries()) {
      const first = await db.putVersioned(key, at === 0 ? large : 'one', { ttlMs: hourMs });
      const entry = await db.getEntry(key);
      assert.equal([entry?.version, typeof entry?.expiresMs], [first, 'number']);
      const second = await db.putVersioned(key, 'two', { ifVersion: first });
      await refused('THEMIS_VERSION_CONFLICT', db.putVersioned(key, 'late', { ifVersion: first }));
      assert.is(await db.put(key, 'three', { ifVersion: second }), undefined);
    }
  },

  'it is that of the own write, whoever writes the key meanwhile': async (trial) => {
    const [key] = trial.keys;
    const writers = [trial.db, await trial.another()];
    const watch = trial.own(trial.db.watch({ gte: key, lte: key }));
    await trial.db.put(key, 'first');
    const returned = await all(
      times(12, async (at) => {
        const db = writers[at % 2] ?? trial.db;
        const [version] = await all<unknown>([db.putVersioned(key, `${at}`), db.put(key, 'other')]);
        return version;
      }),
    );
    const commits = await take(watch, 25);
    const logged = (at: number) => commits.find(({ changes }) => changes[0]?.value === `${at}`);
    assert.equal(
      returned,
      times(12, (at) => logged(at)?.version),
    );
  },

  'the values of a batch share its version, also under a lease': async ({ db, prefix }) => {
    const [a, b, c] = [`${prefix}{tag}a`, `${prefix}{tag}b`, `${prefix}{tag}c`];
    const lease = await db.lease(`${prefix}{tag}`);
    const version = await db
      .batchVersioned([put(a), put(b), del(c)], { lease })
      .finally(() => lease.release());
    const entries = await all([db.getEntry(a), db.getEntry(b)]);
    assert.equal(
      entries.map((entry) => entry?.version),
      [version, version],
    );
    assert.is(await db.batchVersioned([]), 0);
  },

  'sublevels return it, also while they open and through hooks': async ({ db, prefix }) => {
    const level = db.sublevel<string, number>([prefix, '{tag}'], { valueEncoding: 'json' });
    const first = await level.putVersioned('a', 1);
    assert.equal(await level.getEntry('a'), { value: 1, version: first, expiresMs: undefined });
    level.hooks.prewrite.add((_, batch) => batch.add({ type: 'put', key: 'index', value: 0 }));
    const second = await level.putVersioned('a', 2, { ifVersion: first });
    assert.is((await level.getEntry('index'))?.version, second);
    const third = await level.batchVersioned([{ type: 'put', key: 'a', value: 3 }], {
      ttlMs: hourMs,
    });
    assert.is((await level.getEntry('a'))?.version, third);
  },

  'a backup, whose versions are higher, returns those': marked(
    { forms: ['memory'] },
    async ({ own }) => {
      const folder = temporaryFolder();
      await own(await openMemory()).backup(folder);
      const copy = own(await open(folder));
      const version = await copy.putVersioned('a', 'v');
      assert.equal([version > 2 ** 32, version], [true, (await copy.getEntry('a'))?.version]);
    },
  ),

  'mistakes are refused as by put, and nothing is written': async ({ db, keys: [a] }) => {
    const codes = await all([
      outcome(db.putVersioned(a, 'v', wrong('EX'))),
      outcome(db.putVersioned(a, 'v', wrong({ ttl: 1 }))),
      outcome(db.batchVersioned(wrong<[]>(a))),
      outcome(db.put(a, 'v', wrong({ returnVersion: true }))),
    ]);
    assert.equal(
      codes,
      times(4, () => 'THEMIS_CONFIG_INVALID'),
    );
    await refused('THEMIS_ABORTED', db.putVersioned(a, 'v', { signal: AbortSignal.abort() }));
    assert.not(await db.has(a));
  },
};
