/** docs/reference/ERROR-CODES.md and the limits: a mistake gets its code, and writes nothing. */

import * as assert from 'uvu/assert';
import { type Themis, ThemisError, type Transaction } from '../../src/index.ts';
import { readDoc } from './differences.ts';
import { openSnapshots } from './internals.ts';
import { spreadKeys } from './keys.ts';
import {
  all,
  type Check,
  chunks,
  del,
  KiB,
  marked,
  outcome,
  put,
  refused,
  type Topic,
  times,
  until,
  wrong,
} from './trial.ts';

type Mistake = (db: Themis, key: string) => unknown;

const tooLong = 'k'.repeat(16 * KiB + 1);
const reserved = Buffer.alloc(17, 0xff);
const raw = { keyEncoding: 'buffer' };
const json = { valueEncoding: 'json' } as const;

const mistakes: Readonly<Record<string, readonly Mistake[]>> = {
  LEVEL_INVALID_KEY: [
    (db) => db.put(wrong(null), 'v'),
    (db) => db.del(wrong(undefined)),
    (db) => db.get(wrong(null)),
    (db) => db.has(wrong(null)),
    (db) => db.putStream(wrong(null), chunks('v')),
    (db) => db.stat(wrong(undefined)),
    (db) => db.transaction((tx) => tx.put(wrong(null), 'v')),
    (db, key) => db.getMany([key, wrong(null)]),
    (db, key) => db.batch([put(key), put(wrong(null))]),
  ],
  LEVEL_INVALID_VALUE: [
    (db, key) => db.put(key, wrong(null)),
    (db, key) => db.batch([put(key), put(key, wrong(null))]),
  ],
  LEVEL_ENCODING_NOT_FOUND: [
    (db, key) => db.get(key, { keyEncoding: 'none' }),
    (db, key) => db.put(key, 'v', { valueEncoding: 'none' }),
  ],
  LEVEL_ITERATOR_BUSY: [
    (db, key) => {
      const iterator = db.iterator({ gte: key, lte: key });
      return Promise.all([iterator.next(), iterator.next()]).finally(() => iterator.close());
    },
  ],
  THEMIS_KEY_TOO_LARGE: [
    (db) => db.put(tooLong, 'v'),
    (db) => db.put('é'.repeat(8 * KiB + 1), 'v'),
    (db) => db.del(tooLong),
    (db) => db.put(tooLong, 'v', { ifAbsent: true }),
    (db) => db.putStream(tooLong, chunks('v')),
    (db, key) => db.batch([put(key), put(tooLong)]),
    (db, key) => db.transaction((tx) => tx.batch([put(key), put(tooLong)])),
    (db) => db.batch([...spreadKeys('').map(del), put(tooLong)]),
    (db) => db.transaction((tx) => tx.batch([...spreadKeys(''), tooLong].map(del))),
  ],
  THEMIS_BATCH_TOO_LARGE: [
    (db, key) => db.batch([put(`${key}{tag}`), ...times(65_536, () => del('{tag}'))]),
    (db, key) => db.batch(times(300, (at) => put(`${key}{tag}${at}`, 'x'.repeat(60 * KiB)))),
  ],
  LEVEL_INVALID_PREFIX: [(db) => db.sublevel('é')],
  THEMIS_CONFIG_INVALID: [
    (db) => db.getMany(wrong('keys')),
    (db) => db.batch(wrong(null)),
    (db, key) => db.batch([put(key), wrong({ type: 'merge', key })]),
    (db, key) => db.put(key, wrong(1n), json),
    (db, key) => db.sublevel(key, json).put(key, 1n),
    (db, key) => db.batch([put(key, wrong(1n))], json),
    (db, key) => db.transaction((tx) => tx.put(key, wrong(1n), json)),
    (db, key) => db.get(key, { snapshot: wrong<never>({}) }),
    (db, key) => db.getStream(key, { snapshot: wrong<never>({}) }).toArray(),
    (db, key) => db.stat(key, wrong<object>({ snapshot: {} })),
    (db, key) => db.approximateSize(key, key, wrong<object>({ snapshot: {} })),
    (db, key) => db.transaction((tx) => tx.put(key, 'v'), wrong({ sublevel: db.sublevel(key) })),
    (db, key) => db.transaction((tx) => tx.put(key, 'v'), wrong(json)),
    (db, key) => db.get(key, { signal: wrong<never>('soon') }),
    (db) => db.keys({ signal: wrong<never>({}) }).all(),
    (db, key) => db.update(key, wrong(null)),
    (db, key) => db.saga(key, null, wrong(undefined)),
    (db, key) => db.clear(wrong<object>({ gte: key, lte: key, match: key })),
    (db, key) => db.clear({ gte: key, lte: key, limit: wrong<never>('10') }),
    (db, key) => {
      const keys = db.sublevel(key).keys();
      return keys.nextv(wrong('ten')).finally(() => keys.close());
    },
    (db) => db.put(reserved, 'v', raw),
    (db) => db.get(reserved, raw),
    (db) => db.batch([{ type: 'del', key: reserved }], raw),
    (db) => db.putStream(reserved, chunks('v')),
    (db) => db.transaction((tx) => tx.put(wrong(reserved), 'v', raw)),
    (db, key) => db.getStream(key, { start: -1 }),
    (db, key) => db.getStream(key, { end: 0.5 }),
    (db, key) => db.put(key, 'v', { ifVersion: 1, ifAbsent: true }),
    (db) => db.transaction(wrong(null)),
    (db) => db.transaction((tx) => tx.in(wrong<never>('name'))),
    (db) => db.watch({ sublevel: wrong<never>('name') }),
    ...[
      null,
      { attemptsMax: 0 },
      { timeoutMs: -1 },
      { timeoutMs: '5' },
      { protocol: 'toString' },
    ].map(
      (options): Mistake =>
        (db, key) =>
          db.transaction((tx) => tx.put(key, 'v'), wrong(options)),
    ),
  ],
};

function refusesAll(code: string, calls: readonly Mistake[]): Check {
  return async ({ db, keys: [a], range }) => {
    for (const call of calls) assert.is(await outcome(() => call(db, a)), code, `${call}`);
    assert.equal(await db.keys(range).all(), []);
    await db.put(a, 'goes on');
  };
}

export const badInput: Topic = {
  ...Object.fromEntries(
    Object.entries(mistakes).map(([code, calls]) => [
      `mistakes are refused with ${code}`,
      refusesAll(code, calls),
    ]),
  ),

  'the longest key and an empty batch are accepted': async ({ db, prefix, range }) => {
    const longest = prefix.padEnd(16 * KiB, 'k');
    await db.batch([]);
    await db.batch().write();
    await db.put(longest, 'v');
    assert.ok(`${await db.keys(range).all()}` === longest);
    assert.is(await db.get(`${longest}k`), undefined);
  },

  'an error is a ThemisError that says whether to retry': async ({ db, keys: [a] }) => {
    const error = await db.put(a, 'v', { ifVersion: 1 }).catch((thrown) => thrown);
    assert.instance(error, ThemisError);
    assert.equal([error.code, error.retryable], ['THEMIS_VERSION_CONFLICT', false]);
  },

  'every error has a code that the reference lists': async ({ db, prefix, keys: [a] }) => {
    await db.put(a, 'no JSON');
    const codes = [
      ...Object.keys(mistakes),
      await outcome(db.get(a, { valueEncoding: 'json' })),
      await outcome(() => db.saga(prefix, null, wrong(undefined))),
    ];
    const page = readDoc('reference/ERROR-CODES');
    assert.equal(
      codes.filter((code) => !page.includes(`\`${code}\``)),
      [],
    );
  },

  'an unknown operation in a transaction is refused': async ({ db, keys: [a] }) => {
    const code = await outcome(
      db.transaction((tx) => tx.batch([wrong({ ...put(a), type: 'merge' })])),
    );
    assert.equal([code === 'ok', await db.has(a)], [false, false]);
  },

  'closed iterators of transactions do not count as open': marked(
    { movesMax: 1 },
    async ({ db, prefix }) => {
      const before = openSnapshots;
      const work = async (tx: Transaction) => {
        await all(times(50, () => tx.keys({ prefix: `{${prefix}}` }).all()));
        await until('they are released', () => openSnapshots - before < 10);
      };
      await db.transaction(work, { timeoutMs: 120_000 });
    },
  ),

  // Each snapshot of a client pauses all shards, so 4,096 of them would take too long.
  'more than 4,096 open snapshots are refused, until one is closed': marked(
    { forms: ['plain', 'replicas'] },
    async ({ db, keys: [a] }) => {
      const snapshots: ReturnType<Themis['snapshot']>[] = [];
      const take = async () => {
        snapshots.push(db.snapshot());
        await db.get(a, { snapshot: snapshots.at(-1) });
      };
      try {
        await refused('THEMIS_SNAPSHOT_LIMIT', async () => {
          while (snapshots.length < 4_096) snapshots.push(db.snapshot());
          await take();
        });
      } finally {
        await Promise.all(snapshots.splice(0).map((snapshot) => snapshot.close()));
      }
      await take().finally(() => snapshots.pop()?.close());
    },
  ),
};
