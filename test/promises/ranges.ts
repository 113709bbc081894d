/** "Ranges" of docs/reference/OPTIONS.md: prefixes, absent bounds, counts and tuples. */
import { randomBytes } from 'node:crypto';
import * as assert from 'uvu/assert';
import type { Themis, Tuple } from '../../src/index.ts';
import * as fc from '../fixtures/properties.ts';
import { fill, large, marked, numbered, put, refused, type Topic, take, wrong } from './trial.ts';

const names = ['a', 'b', 'b:', 'b:1', 'b:2', 'b:😀', 'b;', 'c'];
const ofPrefix = ['b:', 'b:1', 'b:2', 'b:😀'];

async function refusedEverywhere(level: Themis, range: object): Promise<void> {
  const calls: (() => unknown)[] = [
    () => level.iterator(range).next(),
    () => level.keys({ ...range, reverse: true }).all(),
    () => level.values(range)[Symbol.asyncIterator]().next(),
    () => level.count(range),
    () => level.clear(range),
    () => level.watch(range).started(),
    () => level.transaction((tx) => tx.keys(range).all()),
    () => level.transaction((tx) => tx.count(range)),
    () => level.transaction((tx) => tx.clear(range)),
  ];
  for (const call of calls) await refused('THEMIS_CONFIG_INVALID', call);
}

export const ranges: Topic = {
  'prefix works wherever a range does': async ({ db, prefix: outer, own }) => {
    const sublevel = wrong<Themis>(db.sublevel(outer));
    for (const [level, start] of [[db, outer] as const, [sublevel, ''] as const]) {
      const [prefix, meant] = [`${start}b:`, ofPrefix.map((name) => start + name)];
      const watch = own(level.watch({ prefix }));
      await level.batch(names.map((name) => put(start + name, start + name)));
      const changes = (await take(watch, meant.length)).flatMap(({ changes }) => changes);
      assert.equal(changes.map(({ key }) => key).sort(), meant);
      assert.equal(await level.keys({ prefix }).all(), meant);
      assert.equal(await level.values({ prefix, reverse: true }).all(), meant.toReversed());
      assert.equal(await level.transaction((tx) => tx.keys({ prefix }).all()), meant);
      assert.is(await level.count({ prefix }), meant.length);
      await level.compactRange({ prefix });
      assert.type(await level.approximateSize({ prefix }), 'number');
      await level.clear({ prefix });
      assert.equal(
        await level.keys({ prefix: start }).all(),
        ['a', 'b', 'b;', 'c'].map((name) => start + name),
      );
    }
  },

  'compactRange and approximateSize without an argument mean all keys': async ({ db, prefix }) => {
    const filled = db.sublevel(`${prefix}filled`);
    const empty = db.sublevel(`${prefix}empty`);
    const noiseBytes = 20_000;
    for (const name of names) await filled.put(name, randomBytes(noiseBytes).toString('base64'));
    await filled.compactRange();
    await db.compactRange();
    const leastBytes = (names.length * noiseBytes) / 2;
    assert.ok((await filled.approximateSize()) > leastBytes);
    assert.ok((await db.approximateSize()) > leastBytes);
    assert.ok((await empty.approximateSize()) < leastBytes);
  },

  'bounds narrow a prefix, and must begin with it': async ({ db, prefix }) => {
    for (const keyEncoding of ['utf8', 'json']) {
      const level = wrong<Themis>(db.sublevel(prefix + keyEncoding, { keyEncoding }));
      await fill(level, names);
      const within = (bounds: object) => level.keys({ prefix: 'b:', ...bounds }).all();
      assert.equal(await within({ gt: 'b:', lt: 'b:2' }), ['b:1']);
      assert.equal(await within({ gte: 'b:2', lte: undefined }), ['b:2', 'b:😀']);
      assert.equal(await within({ gt: '' }), ofPrefix);
      for (const bounds of [{ gt: 'a' }, { gte: '2' }, { lt: 'c' }, { lte: 'b;' }, { lt: '' }]) {
        await refusedEverywhere(level, { prefix: 'b:', ...bounds });
      }
      await refusedEverywhere(level, { prefix: 'b:', gte: 'b:', gt: 'b:1' });
      assert.equal(await level.keys().all(), names);
    }
  },

  'a prefix of bytes may end with FF': async ({ db, prefix }) => {
    const level = wrong<Themis>(db.sublevel(prefix, { keyEncoding: 'hex' }));
    await fill(level, ['01fe', '01ff', '01ffff', '02', 'ff', 'ff00']);
    assert.equal(await level.keys({ prefix: '01ff' }).all(), ['01ff', '01ffff']);
    assert.equal(await level.keys({ prefix: 'ff' }).all(), ['ff', 'ff00']);
  },

  'an absent bound is no bound': async ({ db, prefix, own }) => {
    const level = db.sublevel(prefix);
    const watch = own(level.watch(wrong<object>({ gt: null, lt: undefined })));
    await fill(wrong(level), ['a', 'z']);
    await take(watch, 2);
    for (const absent of [undefined, null]) {
      const range = wrong<object>({ gt: absent, lte: absent });
      assert.equal(await level.keys(range).all(), ['a', 'z']);
      assert.equal(await level.transaction((tx) => tx.keys(range).all()), ['a', 'z']);
    }
  },

  'an encoding that orders undefined and null keeps their place': async ({ db, prefix }) => {
    const order: unknown[] = [null, 'low', undefined, 'high'];
    const encode = (key: unknown) => `${order.indexOf(key)}`;
    const decode = (text: string) => order[Number(text)];
    const keyEncoding = { name: 'ordered', format: 'utf8', encode, decode } as const;
    const level = db.sublevel<unknown, string>(prefix, { keyEncoding });
    await fill(wrong(level), ['low', 'high']);
    assert.equal(await level.keys({ gt: undefined }).all(), ['high']);
    await refused('THEMIS_CONFIG_INVALID', () => level.keys({ prefix: 'l' }));
    await level.clear({ gt: null, lt: undefined });
    assert.equal(await level.keys().all(), ['high']);
  },

  'count is exact, also at a snapshot and in a transaction': async (trial) => {
    const { db, prefix, range } = trial;
    await fill(db, numbered(`${prefix}{tag}`, 5000));
    const snapshot = await trial.takeSnapshot();
    await db.put(`${prefix}large`, large);
    const counts = [
      await db.count(range),
      await db.count({ prefix, snapshot }),
      await db.count({ prefix, limit: 7 }),
      await db.transaction((tx) =>
        tx.del(`${prefix}large`).then(() => tx.count({ prefix: `${prefix}l` })),
      ),
    ];
    assert.equal(counts, [5001, 5000, 7, 0]);
  },

  'tuples sort by their elements, and have prefixes': async ({ db, prefix }) => {
    const level = db.sublevel(prefix, { keyEncoding: 'tuple' });
    const numbers = [-Infinity, -10, -0.5, 0, 2, 10, 2 ** 53];
    const users: Tuple[] = [
      ['u'],
      ['u', Buffer.of(0, 255)],
      ['u', '10'],
      ...numbers.map((n) => ['u', n]),
      ['u', true],
    ];
    const sorted = [['t', 99], ...users, ['u\0'], ['user']];
    await level.batch(sorted.toReversed().map((key) => ({ type: 'put', key, value: 'v' })));
    assert.equal(await level.keys().all(), sorted);
    assert.equal(await level.keys({ prefix: ['u'] }).all(), users);
    assert.equal(await level.keys({ prefix: ['u'], gt: ['u', -0], limit: 1 }).all(), [['u', 2]]);
  },

  'a bound of tuples has the type of the stored keys, and begins with its prefix': async ({
    db,
    prefix,
  }) => {
    const level = db.sublevel<unknown, string>(prefix, { keyEncoding: 'tuple' });
    const stored = [
      ['name', 'ada'],
      ['order', 3],
      ['order', 10],
      ['paid', new Date(5)],
      ['zip', '1234'],
    ];
    await fill(wrong(level), wrong(stored));
    // The keys of a nested sublevel are no numbers.
    await level.sublevel('nested', { keyEncoding: 'utf8' }).put('abcdefgh', 'v');
    assert.equal(await level.keys({ prefix: ['name'], gte: ['name', 'a'] }).all(), [stored[0]]);
    const slips = [
      { prefix: ['order'], gte: ['order', '4'] },
      { prefix: ['order'], lt: ['order', 4n] },
      { gte: ['order', 1], lt: ['order', '9'] },
      { gte: ['paid', 0], lte: ['paid', 9] },
      { lt: ['paid', '2031'] },
      { gte: ['paid', '2031-01-01T00:00:00.000Z'] },
      ...[`${new Date(5)}`, '1/3/2030', ''].map((day) => ({ gte: ['paid', day] })),
      { prefix: ['zip', 1234] },
      { gte: ['order', '1'], lt: ['order', Infinity] },
      { prefix: ['order', '3'] },
      { prefix: ['order'], lt: [4] },
      { gte: ['order', 0], gt: ['order', 3] },
    ];
    for (const range of slips) await refusedEverywhere(wrong(level), range);
    assert.is(await level.count({ gte: ['a'], lt: ['zz'] }), stored.length);
    assert.is(await level.count({ prefix: ['new'], gte: ['new', 1] }), 0);
    await level.transaction(async (tx) => {
      await tx.put(['order', '5'], 'stray');
      assert.is(await tx.count({ gte: ['order', '1'], lt: ['order', '9'] }), 1);
    });
    // A stray key of the bound's type does not let the range select the other type.
    await refusedEverywhere(wrong(level), { prefix: ['order'], gte: ['order', '4'] });
    assert.is(await level.count({ prefix: ['order'], gte: ['order', 4] }), 1);
    await level.put(['zip', 1234], 'stray');
    await refusedEverywhere(wrong(level), { prefix: ['zip'], lt: ['zip', 2000] });
  },

  'tuples may mix types, and a scan continues from any of its keys': async ({ db, prefix }) => {
    const level = db.sublevel<unknown, string>(prefix, { keyEncoding: 'tuple' });
    await fill(
      wrong(level),
      wrong([
        ['room', 'topic'],
        ['user', 7],
      ]),
    );
    const counts: readonly (readonly [range: object, count: number])[] = [
      [{ prefix: ['room', 7] }, 0],
      [{ prefix: ['room'], gte: ['room', 0] }, 0],
      [{ gte: ['room'], lt: ['room', Infinity] }, 1],
      [{ prefix: ['user', 'settings'] }, 0],
      [{ prefix: ['user'], gt: ['user', 'deleted'] }, 1],
      [{ lt: [true] }, 2],
    ];
    for (const [range, count] of counts) {
      assert.is(await level.count(range), count, JSON.stringify(range));
    }
    const mixed = [Buffer.of(1), '4', 'a', 4n, 4, true, new Date(4)].map((part) => ['any', part]);
    await fill(wrong(level), wrong(mixed));
    for (const [at, key] of mixed.entries()) {
      assert.equal(await level.keys({ prefix: ['any'], gt: key }).all(), mixed.slice(at + 1));
      assert.equal(await level.keys({ prefix: ['any'], lt: key }).all(), mixed.slice(0, at));
      assert.equal(await level.keys({ prefix: key }).all(), [key]);
    }
  },

  'a clear notices a stray key that came after its last check': async ({ db, prefix }) => {
    const level = db.sublevel<Tuple, string>(prefix, { keyEncoding: 'tuple' });
    await level.put([200], 'v');
    await level.clear({ lt: [10] });
    await level.put(['500'], 'v');
    await refused('THEMIS_CONFIG_INVALID', level.clear({ lt: [10] }));
    assert.is(await level.count(), 2);
  },

  'a clear that checks its bounds keeps its place among the writes': async ({ db, prefix }) => {
    const level = db.sublevel(prefix, { keyEncoding: 'tuple' });
    await level.put([1], 'before');
    await Promise.all([
      refused('THEMIS_CONFIG_INVALID', level.clear({ gte: ['0'] })),
      level.put([2], 'before'),
      level.clear({ gte: [2] }),
      level.put([3], 'after'),
    ]);
    assert.equal(await level.keys().all(), [[1], [3]]);
  },

  "tuples have the bytes of FoundationDB's format": marked({ forms: ['plain'] }, async ({ db }) => {
    const { encode, decode } = db.sublevel('s', { keyEncoding: 'tuple' }).keyEncoding();
    const bytes = Buffer.from(encode([Buffer.from('f\0'), 'é', -42, false])).toString('hex');
    assert.is(bytes, '016600ff00' + '02c3a900' + '213fbaffffffffffff' + '26');
    const element = fc.oneof(
      fc.string({ unit: 'binary' }),
      fc.double({ noNaN: true }).map((number) => number + 0),
      fc.uint8Array().map((array) => Buffer.from(array)),
    );
    await fc.assert(
      fc.property(fc.array(element), (tuple) => assert.equal(decode(encode(tuple)), tuple)),
    );
  }),

  'tx.clear and tx.hasMany keep the order of calls': async ({ db, prefix }) => {
    const level = db.sublevel(prefix);
    await fill(wrong(level), names);
    const cleared: unknown[] = [];
    level.on('clear', (options) => cleared.push(options));
    const found = await level.transaction((tx) => {
      void tx.put('b:3', 'before');
      void tx.clear({ prefix: 'b:' });
      void tx.put('b:1', 'after');
      void tx.clear({ limit: 1, reverse: true });
      return tx.hasMany(['b', 'b:1', 'b:2', 'b:3', 'c']);
    });
    assert.equal([found, cleared.length], [[true, true, false, false, false], 2]);
    await refused(
      'MINE',
      level.transaction((tx) => tx.clear().then(() => Promise.reject({ code: 'MINE' }))),
    );
    assert.equal(await level.keys().all(), ['a', 'b', 'b:1', 'b;']);
  },
};
