/** docs/learn/WATCH.md. */
import { Readable } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { openBy, openNew } from './forms.ts';
import {
  all,
  beside,
  del,
  failure,
  fill,
  KiB,
  large,
  MiB,
  marked,
  numbered,
  outcome,
  protocols,
  put,
  refused,
  type Topic,
  take,
  times,
  until,
  wrong,
} from './trial.ts';

interface Changes<Key> {
  readonly changes: readonly {
    readonly type: string;
    readonly key: Key;
    readonly value?: unknown;
  }[];
}

function changesOf<Key>(commits: readonly Changes<Key>[]) {
  return commits.flatMap(({ changes }) => changes);
}

function keysOf(commits: readonly Changes<string>[]): string[] {
  return changesOf(commits)
    .map(({ key }) => key)
    .sort();
}

export const watch: Topic = {
  'a commit that cannot be decoded has a code, and the position stays before it': async ({
    db,
    range,
    own,
    keys: [a],
  }) => {
    const json = own(db.watch({ ...range, valueEncoding: 'json' }));
    for (const value of ['1', '{', '3']) await db.put(a, value);
    await json.next();
    await refused('LEVEL_DECODE_ERROR', json.next());
    const resumed = own(db.watch({ ...range, since: wrong<string>(json.position) }));
    assert.equal(changesOf(await take(resumed, 1)), [put(a, '{')]);
  },

  'a commit is one write, batch or transaction, whole and in order': async ({
    db,
    prefix,
    range,
  }) => {
    const [a, b] = [`${prefix}{tag}a`, `${prefix}{tag}b`];
    await db.put(a, 'before the watch');
    const feed = db.watch(range);
    await db.put(a, '1');
    await db.batch([put(b, '2'), del(a)]);
    await db.transaction((tx) => tx.batch([put(a, '3'), put(b, '4')]));
    await db.del(b);
    const commits = await take(feed, 6);
    assert.equal(
      commits.map(({ changes }) => changes),
      [[put(a, '1')], [put(b, '2'), del(a)], [put(a, '3'), put(b, '4')], [del(b)]],
    );
    const versions = commits.map(({ version }) => version);
    assert.equal(
      versions,
      [...new Set(versions)].sort((x, y) => x - y),
    );
    assert.is(versions[2], (await db.getEntry(a))?.version);
  },

  'each write of every shard comes once, in the order of its key': async ({
    db,
    keys,
    range,
    another,
  }) => {
    const other = await another();
    const feed = other.watch(range);
    await feed.started();
    const values = numbered('', 15);
    const writers = keys.map(async (key) => {
      for (const value of values) await db.put(key, value);
    });
    const taken = take(feed, keys.length * values.length);
    await all<unknown>([taken, ...writers]);
    const changes = changesOf(await taken);
    for (const key of keys) {
      assert.equal(
        changes.filter((one) => one.key === key),
        values.map((value) => put(key, value)),
      );
    }
  },

  'transactions of every protocol come once, and refused writes never': async ({
    db,
    keys,
    range,
  }) => {
    const feed = db.watch(range);
    for (const protocol of protocols) {
      await db.transaction((tx) => tx.batch(keys.map((key) => put(key, protocol))), { protocol });
      await refused(
        'MINE',
        db.transaction((tx) => tx.put(keys[0], 'no').then(() => Promise.reject(failure('MINE')))),
      );
      await refused('THEMIS_VERSION_CONFLICT', db.put(keys[0], 'no', { ifAbsent: true }));
    }
    await db.clear(range);
    const changes = changesOf(await take(feed, 16));
    for (const key of keys) {
      assert.equal(
        changes.filter((one) => one.key === key),
        [...protocols.map((name) => put(key, name)), del(key)],
      );
    }
  },

  'bounds select keys, and commits without one are left out': async ({ db, keys }) => {
    const [a, b, c, d] = keys;
    const feeds = [db.watch({ gt: a, lt: d }), db.watch({ gte: b, lte: c })];
    await fill(db, [a, d]);
    await fill(db, keys);
    for (const feed of feeds) {
      const commits = await take(feed, 2);
      assert.equal(keysOf(commits), [b, c]);
      assert.ok(commits.every(({ changes }) => changes.length > 0));
    }
  },

  'a sublevel is watched in its encodings, without its prefix': async ({ db, prefix }) => {
    const sublevel = db.sublevel<number, object>(prefix, {
      keyEncoding: 'json',
      valueEncoding: 'json',
    });
    const feed = db.watch({ sublevel, gt: 1 });
    await sublevel.put(1, { n: 1 });
    await db.sublevel(`${prefix}2`).put('2', 'of a neighbour');
    await sublevel.put(2, { n: 2 });
    await sublevel.del(2);
    assert.equal(changesOf(await take(feed, 2)), [
      { type: 'put', key: 2, value: { n: 2 } },
      { type: 'del', key: 2 },
    ]);
  },

  'a watch since a position repeats and misses nothing, also after a restart': async ({
    db,
    site,
    prefix,
    range,
  }) => {
    const feed = db.watch(range);
    const keys = numbered(prefix, 12);
    for (const key of keys) await db.put(key, 'v');
    const commits = await take(feed, keys.length);
    const again = await site.reopen();
    await again.put(`${prefix}last`, 'v');
    for (const at of [0, 5, 11]) {
      const rest = again.watch({ ...range, since: commits[at]?.position ?? '' });
      assert.equal(keysOf(await take(rest, keys.length - at)), [
        ...keysOf(commits.slice(at + 1)),
        `${prefix}last`,
      ]);
    }
  },

  'a snapshot and a watch since it give every write once': async ({
    db,
    keys,
    range,
    takeSnapshot,
  }) => {
    await all(keys.map((key) => db.put(key, '0')));
    const writers = keys.map((key) => {
      let count = 0;
      return () => db.put(key, `${++count}`);
    });
    await beside(writers, async () => {
      const snapshot = await takeSnapshot();
      const copy = new Map(await db.iterator({ ...range, snapshot }).all());
      const feed = db.watch({ ...range, since: snapshot });
      await snapshot.close();
      for (const { key, value } of changesOf(await take(feed, 30))) {
        assert.is(Number(value), Number(copy.get(key)) + 1);
        copy.set(key, `${value}`);
      }
    });
  },

  'a watch since a snapshot does not repeat the batch before it': async ({
    db,
    keys,
    range,
    takeSnapshot,
  }) => {
    for (let round = 0; round < 4; round++) {
      await fill(db, keys, 'before');
      const snapshot = await takeSnapshot();
      await db.keys({ ...range, snapshot }).all();
      const feed = db.watch({ ...range, since: snapshot });
      await all(keys.map((key) => db.put(key, 'after')));
      assert.equal(
        changesOf(await take(feed, 4)).map(({ value }) => value),
        times(4, () => 'after'),
      );
    }
  },

  'the start of a watch since a snapshot is a position after all that it shows': async (trial) => {
    const { db, keys, range, takeSnapshot, own } = trial;
    let count = 0;
    await fill(db, keys, '0');
    const check = async () => {
      for (let round = 0; round < 4; round++) {
        const snapshot = await takeSnapshot();
        const shown = new Map(await db.iterator({ ...range, snapshot }).all());
        const since = await own(db.watch({ ...range, since: snapshot })).started();
        await snapshot.close();
        for await (const { changes } of db.watch({ ...range, since })) {
          for (const { key, value } of changes.filter(({ key }) => shown.has(key))) {
            assert.is(Number(value), Number(shown.get(key)) + 1);
            shown.delete(key);
          }
          if (shown.size === 0) break;
        }
      }
    };
    await beside([() => fill(db, keys, `${++count}`)], check);
  },

  'a watch begins at its call': async ({ db, keys: [a], range, own }) => {
    const feed = own(db.watch(range));
    await db.put(a, 'first');
    const check = async () => assert.equal(changesOf(await take(feed, 1)), [put(a, 'first')]);
    await beside([() => db.put(a, 'later')], check);
  },

  'a watch has all of a batch over shards that follows its call': async (trial) => {
    const { db, keys, range } = trial;
    const late = await trial.late();
    for (const key of keys) {
      await fill(late.db, keys, 'before');
      // One leader gets the question for the start late; another one may commit the batch.
      const release = late.delay(key);
      const watch = late.db.watch(range);
      const written = fill(late.db, keys, 'first');
      for (let trips = 0; trips < 10; trips++) await db.del(`other ${key}`);
      release();
      await written;
      await all(keys.map((one) => db.put(one, 'second')));
      const values: unknown[] = [];
      for await (const { changes } of watch) {
        values.push(...changes.map((change) => (change.type === 'put' ? change.value : null)));
        if (values.filter((value) => value === 'second').length === keys.length) break;
      }
      assert.is(values.length, 2 * keys.length, key);
    }
  },

  'a watch has a position from its start': async ({ db, keys: [a, b], range, own }) => {
    await db.put(a, 'before');
    const feed = own(db.watch(range));
    const written = db.put(b, 'after');
    const since = await feed.started();
    await written;
    assert.is(feed.position, since);
    assert.equal(changesOf(await take(own(db.watch({ ...range, since })), 1)), [put(b, 'after')]);
  },

  'a watch does not repeat the batch before its call': async ({ db, keys, range, own }) => {
    for (let round = 0; round < 4; round++) {
      await fill(db, keys, 'before');
      const feed = own(db.watch(range));
      await fill(db, keys, 'after');
      assert.equal(
        changesOf(await take(feed, 4)).map(({ value }) => value),
        times(4, () => 'after'),
      );
    }
  },

  'each of a thousand watches gets its part of one batch': async ({ db, prefix, own }) => {
    const keys = numbered(prefix, 1_000);
    const taken = keys.map((key) => take(own(db.watch({ gte: key, lte: key })), 1));
    await fill(db, keys);
    assert.equal(
      (await all(taken)).map(keysOf),
      keys.map((key) => [key]),
    );
  },

  'a position of another store is refused, and one without a tag is taken': async ({
    db,
    keys: [a],
    own,
  }) => {
    const other = own(await openNew('plain'));
    const [range, since] = [{ gte: `{${a}}`, lte: `{${a}}` }, await other.watch().started()];
    await refused('THEMIS_POSITION_FOREIGN', own(db.watch({ ...range, since })).next());
    const version = await db.putVersioned(range.gte, 'before');
    const untagged = (await db.watch(range).started()).replace(/,999999999:\d+/, '');
    await db.put(range.gte, 'v');
    for (const since of [untagged, `${version}`]) {
      assert.equal(keysOf(await take(own(db.watch({ ...range, since })), 1)), [range.gte]);
    }
  },

  'a large value comes with its put': async ({ db, keys: [a, b], range, own }) => {
    const feed = own(db.watch(range));
    const values = [large, 'x'.repeat(100 * KiB), large.toUpperCase()];
    await db.put(a, large);
    await db.put(`${a}2`, values[1] as string);
    await db.putStream(b, Readable.from([large.toUpperCase()]));
    const changes = changesOf(await take(feed, values.length));
    assert.ok(values.every((value) => changes.some((one) => one.value === value)));
  },

  'a large value comes with its put after it was replaced or deleted': async (trial) => {
    const {
      db,
      keys: [a],
      range,
      own,
    } = trial;
    const feed = own(db.watch(range));
    const values = ['1', '2', '3'].map((revision) => revision + large);
    for (const value of values) await db.put(a, value);
    await db.del(a);
    const changes = changesOf(await take(feed, 3));
    assert.ok(values.every((value, at) => changes[at]?.value === value));
  },

  'replaced values outlast a restart, and an erasure ends them': marked(
    { forms: ['plain', 'replicas'] },
    async ({ site, own }) => {
      const access = { ...site.access, ...{ folder: temporaryFolder() } };
      let db = own(await openBy(access));
      const since = await own(db.watch()).started();
      await db.put('k', large);
      await db.put('k', 'short');
      await db.close();
      db = own(await openBy(access));
      // A survey starts after the search for unreferenced values.
      await db.repair();
      assert.ok(changesOf(await take(own(db.watch({ since })), 1))[0]?.value === large);
      await db.compactRange({ history: 'drop' });
      await refused('THEMIS_REVISION_COMPACTED', db.watch({ since }).next());
    },
  ),

  'replaced values beyond the budget end a watch of values, and no watch of keys': marked(
    { forms: ['plain', 'replicas'] },
    async ({ site, own }) => {
      const access = { ...site.access, ...{ folder: temporaryFolder() } };
      const db = own(await openBy(access, { snapshotLogBytes: 6 * MiB, compression: false }));
      const positions: string[] = [];
      for (let revision = 0; revision < 8; revision++) {
        positions.push(await own(db.watch()).started());
        await db.put('k', `${revision}${large}`);
      }
      const [since = '', recent = ''] = [positions[0], positions[6]];
      const oldest = () => outcome(own(db.watch({ since })).next());
      await until('the oldest value is gone', async () => (await oldest()) !== 'ok');
      assert.is(await oldest(), 'THEMIS_REVISION_COMPACTED');
      const [kept] = changesOf(await take(own(db.watch({ since: recent })), 1));
      assert.ok(kept?.value === `6${large}`);
      assert.is(keysOf(await take(own(db.watch({ since, values: false })), 8)).length, 8);
    },
  ),

  'with values: false it delivers keys, and decodes no value': async (trial) => {
    const {
      db,
      keys: [a],
      range,
      own,
    } = trial;
    const feed = own(db.watch({ ...range, values: false, valueEncoding: 'json' }));
    for (const value of ['{', large]) await db.put(a, value);
    await db.del(a);
    const key = { type: 'put', key: a, value: undefined };
    assert.equal(changesOf(await take(feed, 3)), [key, key, del(a)]);
  },

  'a large value that cannot be decoded ends it, before its commit': async (trial) => {
    const {
      db,
      keys: [a],
      range,
      own,
    } = trial;
    const feed = own(db.watch({ ...range, valueEncoding: 'json' }));
    await db.putStream(a, Readable.from([large]));
    await refused('LEVEL_DECODE_ERROR', feed.next());
    const resumed = own(db.watch({ ...range, since: wrong<string>(feed.position) }));
    assert.ok(changesOf(await take(resumed, 1))[0]?.value === large);
  },

  'break, close and the close of the database end it': async ({ db, site, keys: [a], range }) => {
    const [left, closed, open] = [db.watch(range), db.watch(range), db.watch(range)];
    await db.put(a, 'v');
    for await (const _ of left) break;
    await all([take(closed, 1), take(open, 1)]);
    const waiting = [left.next(), closed.next(), open.next()];
    await closed.close();
    await site.reopen();
    assert.equal(
      (await all([...waiting, open.next()])).map(({ done }) => done),
      times(4, () => true),
    );
  },

  'a position that is none, or that the store has not reached, is refused': async ({
    db,
    prefix,
  }) => {
    const range = { gte: `${prefix}{tag}`, lt: `${prefix}{tag}~` };
    for (const since of [-1, 0.5, Number.NaN, 'text', '1:2,3', {}]) {
      await refused('THEMIS_CONFIG_INVALID', () =>
        db.watch({ ...range, since: wrong<string>(since) }),
      );
    }
    await refused('THEMIS_REVISION_COMPACTED', db.watch({ ...range, since: 1e9 }).next());
  },

  'changes are kept beyond a snapshot of the state': async ({ db, prefix }) => {
    const key = `${prefix}{tag}`;
    const feed = db.watch({ gte: key, lte: key });
    await db.put(key, 'first');
    const [first] = await take(feed, 1);
    await fill(db, numbered(`${key}:`, 20), 'x'.repeat(50 * KiB));
    await db.takeSnapshot();
    await db.put(key, 'second');
    const rest = db.watch({ gte: key, lte: key, since: first?.position ?? '' });
    assert.equal(changesOf(await take(rest, 1)), [put(key, 'second')]);
  },

  // The shared clusters keep too much for this; core/log/journal-changes covers nodes.
  'a watch that fell behind the log is refused': marked({ forms: ['plain'] }, async ({ own }) => {
    const access = { kind: 'plain', folder: temporaryFolder() } as const;
    const db = own(await openBy(access, { segmentBytes: MiB, snapshotLogBytes: MiB }));
    const behind = db.watch();
    const oldest = () => outcome(db.watch({ since: 0 }).next());
    for (let round = 0; round === 0 || (await oldest()) === 'ok'; round++) {
      assert.ok(round < 500, 'the log is never cut');
      await fill(db, numbered('', 10), 'x'.repeat(20 * KiB));
    }
    assert.is(await oldest(), 'THEMIS_REVISION_COMPACTED');
    await refused('THEMIS_REVISION_COMPACTED', behind.next());
  }),

  'restarts do not shorten the history': marked({ forms: ['plain'] }, async ({ own }) => {
    const access = { kind: 'plain', folder: temporaryFolder() } as const;
    const open = async () =>
      own(await openBy(access, { segmentBytes: MiB, snapshotLogBytes: 4 * MiB }));
    let db = await open();
    const write = async (count: number) => {
      for (let at = 0; at < count; at++) await db.put('k', 'x'.repeat(50 * KiB));
    };
    await write(135);
    const since = await db.watch().started();
    await write(75);
    for (let restarts = 0; restarts < 4; restarts++) {
      await db.close();
      db = await open();
      await write(1);
    }
    assert.is(await outcome(db.watch({ since }).next()), 'ok');
  }),

  'a snapshot is refused unless it is given as since': async ({ db, own }) => {
    const options = { snapshot: own(db.snapshot()), gte: '' };
    await refused('THEMIS_CONFIG_INVALID', async () => db.watch(options));
  },

  // The pause is an input: longer than a client's idle time.
  'a slow consumer misses nothing': marked(
    { forms: ['connect'], isSlow: true },
    async ({ another, prefix, range }) => {
      const [db, keys] = [await another(), numbered(prefix, 16)];
      const feed = db.watch(range);
      await db.keys(range).all();
      for (const key of keys) await db.put(key, 'v');
      const first = await take(feed, 1);
      await setTimeout(4_000);
      assert.equal(keysOf([...first, ...(await take(feed, keys.length - 1))]), keys);
    },
  ),

  'a plain store keeps few replaced values unless it is watched': marked(
    { forms: ['plain'] },
    async ({ own }) => {
      const db = own(await openNew('plain'));
      const overwrite = async (): Promise<void> => {
        for (let at = 0; at < 16; at++) await db.put('file', `${at % 10}`.repeat(4 * MiB));
      };
      await overwrite();
      await until('most of their space is free', async () => {
        const bytes = (await db.devices()).reduce((sum, { liveBytes }) => sum + liveBytes, 0);
        return bytes < 72 * MiB;
      });
      const watch = own(db.watch());
      await overwrite();
      for (let at = 0; at < 16; at++) {
        assert.is((await watch.next()).value?.changes[0]?.value?.[0], `${at % 10}`);
      }

      const emptied = own(await openNew('plain'));
      await emptied.put('file', large);
      await emptied.clear();
      await until('an emptied store keeps none', async () => {
        return (await emptied.devices()).every(({ fragments }) => fragments === 0);
      });
    },
  ),
};
