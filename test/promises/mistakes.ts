/**
 * "Options of calls" and "Encodings" of docs/reference/OPTIONS.md: an ordinary mistake loses
 * nothing.
 */

import { Blob } from 'node:buffer';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { inspect } from 'node:util';
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import { fill, isOfLostLeader, outcome, put, refused, type Topic, wrong } from './trial.ts';

/** A database, a sublevel or a transaction, as a program without types sees it. */
type Untyped = Record<string, (...args: unknown[]) => unknown>;
type Row = readonly [method: string, args: readonly unknown[], advice: RegExp];

async function failureOf(work: () => unknown): Promise<string> {
  try {
    await work();
    return 'ok';
  } catch (error) {
    const { code, message } = error as { code: string; message: string };
    if (isOfLostLeader(error)) throw error;
    return `${code} ${message}`;
  }
}

async function refusesAll(
  rows: readonly Row[],
  run: (call: (level: Untyped) => unknown) => unknown,
) {
  for (const [method, args, advice] of rows) {
    const failure = await failureOf(() => run((level) => level[method]?.(...args)));
    assert.match(failure, /^THEMIS_CONFIG_INVALID /, `${method} ${inspect(args)}: ${failure}`);
    assert.match(failure, advice, `${method} ${inspect(args)}: ${failure}`);
  }
}

const anObject = /give an object/;
const clears: readonly Row[] = [
  ...['cache:', '', 0, null, ['a'], Buffer.from('a'), new Date(), /a/, new URLSearchParams()].map(
    (argument): Row => ['clear', [argument], /prefix/],
  ),
  ['clear', [{ lt: undefined }], /lt is undefined/],
  ['clear', [{ gte: 'a', lte: null }], /lte is null/],
  ['clear', [{ lt: Number.NaN }], /lt is NaN/],
  ['clear', [{ lt: new Date() }], /toISOString/],
  ['clear', [{ prefix: undefined }], /prefix is undefined/],
  ['clear', [{ prefix: '' }], /prefix is empty/],
  ['clear', [{ gte: '', lt: '\xff' }], /gte is empty/],
  ['clear', [{ gt: Buffer.alloc(0) }], /gt is empty/],
  ['clear', [{ keys: ['a'] }], /keys is/],
  ['clear', [{ tenant: 7 }], /no option tenant/],
  ['clear', [{ prefix: 'a', tenant: 7 }], /no option tenant/],
  ['clear', [{ gte: 'a', dryRun: true }], /no option dryRun/],
  ['clear', [{ gte: 'a', filter: () => false }], /no option filter/],
  ['clear', [{ key: 'a' }], /del or batch/],
  ['clear', [{ sublevel: undefined }], /sublevel is undefined/],
  ['clear', [{ limit: undefined }], /limit is undefined/],
  ['clear', [{ gte: 'a', limit: null }], /limit is null/],
  ['clear', [{ snapshot: undefined }], /snapshot is undefined/],
  ['clear', [{ sublevel: null }], /sublevel is null/],
  ['clear', [{ prefix: 'a' }, { limit: 1 }], /one object/],
  ['clear', [{ lte: 'b', lt: 'a' }], /lt is beside lte/],
  ['clear', [{ gte: 'a', tenant: 7 }], /no option tenant/],
  ['clear', [{ gte: 'a', olderThan: 1 }], /no option olderThan/],
  ['clear', [{ gte: 'a', lease: undefined }], /takes no lease/],
  ['count', [{ tenant: 7 }], /no option tenant/],
  ['clear', [{ start: undefined }], /mean gte/],
  ['clear', [{ MATCH: 'a*' }], /mean prefix/],
  ['clear', [Object.create({ gte: 'b' })], /own property/],
];

const scans = ['iterator', 'keys', 'values', 'count'].flatMap((method): Row[] => [
  [method, ['user:*'], anObject],
  [method, [{ limit: '10' }], /limit is the string '10'/],
  [method, [{ limit: Number.NaN }], /limit is NaN/],
  [method, [{ limit: -2 }], /limit is -2/],
  [method, [{ reverse: 'false' }], /true or false/],
  [method, [{ prefix: undefined }], /prefix is undefined/],
  [method, [{ sublevel: undefined }], /sublevel is undefined/],
  [method, [{ start: 'a' }], /mean gte/],
  [method, [{ end: 'a' }], /mean lt/],
  [method, [{ cursor: 'a' }], /mean gt/],
  [method, [{ offset: 10 }], /no option offset; this call takes .*prefix, gte, gt, lt, lte/],
  [method, [{ filter: () => false }], /no option filter/],
  [method, [{ user: 'ada' }], /no option user/],
  [method, [{ orderBy: 'desc' }], /mean reverse/],
  [method, [{ gte: 'a', lt: 'b', gt: 'ab' }], /gt is beside gte/],
  [method, [{ prefix: 'a', gte: 'a', gt: 'ab' }], /gt is beside gte/],
  [method, [{ COUNT: 10 }], /mean limit/],
  [method, [{ $gte: 'a' }], /mean gte/],
  [method, [Object.create({ prefix: 'b' })], /own property/],
  [method, [{ gt: {} }], /keyEncoding/],
]);

const guards = ['ifVersion', 'lease', 'sublevel'].flatMap((name): Row[] => {
  const [missing, advice] = [{ [name]: undefined }, new RegExp(`${name} is undefined`)];
  return [
    ['put', ['a', 'v', missing], advice],
    ['put', ['a', 'v', { ...missing, ifAbsent: false }], advice],
    ['del', ['a', missing], advice],
    ['update', ['a', () => 'v', missing], advice],
    ['increment', ['a', 1, missing], new RegExp(name)],
    ['batch', [[{ type: 'del', key: 'a', sublevel: {} }]], /no sublevel/],
    ['batch', [[put('a')], missing], advice],
    ['batch', [[{ ...put('a'), ...missing }]], advice],
  ];
});

const ofKeys: readonly Row[] = [
  ...guards,
  ...['get', 'has', 'getEntry'].map(
    (method): Row => [method, ['a', { sublevel: undefined }], /sublevel is undefined/],
  ),
  ['put', ['a', 'v', { version: 1 }], /mean ifVersion/],
  ['increment', ['a', 1, { version: 1 }], /update does/],
  ['del', ['a', 7], /ifVersion: 7/],
  ['get', ['a', { select: ['name'] }], /no option select/],
  ['put', ['a', 'v', 'EX', 60], /ttlMs/],
  ['put', ['a', 'v', 60], /ttlMs/],
  ['put', ['a', 'v', () => 1], /no callback/],
  ['put', ['a', 'v', AbortSignal.abort()], anObject],
  ...['ttl', 'EX', 'expireIn'].map((name): Row => ['put', ['a', 'v', { [name]: 1 }], /mean ttlMs/]),
  ['put', ['a', 'v', { ifVersion: '5' }], /ifVersion is the string '5'/],
  ['put', ['a', 'v', Object.create({ ifVersion: 1 })], /own property/],
  ['put', ['a', 'v', { ifNoneMatch: '*' }], /mean ifAbsent/],
  ['put', ['a', 'v', { EX: 60 }], /milliseconds/],
  ['batch', [[put('a')], { skipDuplicates: true }], /fails the whole write/],
  ['put', ['a', 'v', { NX: true }], /mean ifAbsent/],
  ['batch', [[{ ...put('a'), ifabsent: true }]], /mean ifAbsent/],
  ['batch', [[put('a')], { expires: 1 }], /mean expiresMs/],
  ['update', ['a', () => 'v', { ttl: 1 }], /mean ttlMs/],
  ['update', ['a', () => 'v', 60], /ttlMs/],
  ['del', ['a', 'b'], anObject],
  ['del', [['a', 'b']], /keyEncoding/],
  ['get', ['a', 'json'], anObject],
  ['get', ['a', { encoding: 'json' }], /mean valueEncoding/],
  ['get', [{ id: 1 }], /keyEncoding/],
  ['getEntry', ['a', 'json'], anObject],
  ['has', ['a', 'b'], anObject],
  ['hasMany', [['a'], 'b'], anObject],
];

const unknown = { author: 'ada' };

/** Only a hook or listener makes these right. */
const unknownToWrites = (
  [
    ['put', ['a', 'v', unknown]],
    ['del', ['b', unknown]],
    ['batch', [[put('a')], unknown]],
    ['batch', [[{ ...put('a'), ...unknown }]]],
    ['update', ['a', () => 'v', unknown]],
    ['increment', ['counter', 1, unknown]],
  ] as const
).map(([method, args]): Row => [method, args, /no option author; this call takes .*ttlMs/]);

/** No hook or listener gets these. */
const unknownToReads = ['get', 'has', 'getEntry', 'getMany', 'hasMany'].map(
  (method): Row => [method, [method.endsWith('Many') ? ['a'] : 'a', unknown], /no option author/],
);

const ofLevels: readonly Row[] = [
  ['watch', ['a'], anObject],
  ['watch', [{ revision: 1 }], /mean since/],
  ['watch', [{ from: 1 }], /mean since/],
  ['watch', [{ filter: () => false }], /no option filter/],
  ['watch', [{ gte: 'a', gt: 'b' }], /gt is beside gte/],
  ['count', [{ lte: 'b', lt: 'a' }], /lt is beside lte/],
  ['transaction', [() => 1, { lease: undefined }], /lease is undefined/],
  ['transaction', [() => 1, { readOnly: true }], /no option readOnly/],
  ['sublevel', ['s', { prefix: 'a' }], /nest a sublevel/],
  ['sublevel', ['s', { expiresMs: 1 }], /each write/],
  ['watch', [{ limit: 1 }], /no limit/],
  ['transaction', [() => 1, { timeout: 1 }], /mean timeoutMs/],
  ['transaction', [() => 1, { prefix: 'a' }], /calls of tx/],
  ['putStream', ['a', ['v'], 60], /ttlMs/],
  ['stat', ['a', 'b'], anObject],
  ['watch', [{ sublevel: undefined }], /sublevel is undefined/],
  ['approximateSize', [{ sublevel: undefined }], /sublevel is undefined/],
  ['putStream', ['a', ['v'], { sublevel: undefined }], /sublevel is undefined/],
  ['sublevel', [7], /name of a sublevel is 7; give String/],
  ['sublevel', [['a', undefined]], /is undefined; give a string/],
  ['sublevel', [undefined], /is undefined; give a string/],
  ['sublevel', [[]], /name of a sublevel/],
  ['sublevel', ['s', 'json'], anObject],
  ['sublevel', ['s', { ttl: 1 }], /mean ttlMs/],
  ['sublevel', ['s', { timeToLive: 1 }], /no option timeToLive; this call takes .*ttlMs/],
];

const ofDatabases: readonly Row[] = [
  ['repair', ['a'], anObject],
  ['lease', ['a', { ttl: 1000 }], /mean ttlMs/],
  ['lease', ['a', { duration: 1000 }], /no option duration/],
  ['events', [10], anObject],
  ['slo', [{ window: 60 }], /mean windowSeconds/],
];

const destroyed: readonly (readonly [encoding: string, values: readonly unknown[]])[] = [
  [
    'utf8',
    [{ name: 'Ada' }, ['a', 'b'], [{}], new Map(), new Date(), () => 1, Object.create(null)],
  ],
  ['utf-8', [{}]],
  ['buffer', [{}, new Blob(['v']), Promise.resolve('v')]],
  ['binary', [{}]],
  ['view', [{}]],
  ['hex', ['xyz', 'abc', {}]],
  ['base64', ['no base64!', 'hello']],
  ['json', [new Map([[1, 2]]), { tags: [new Set([1])] }, Promise.resolve(1), Number.NaN, () => 1]],
  ['json', [{ cents: Number.NaN }, [[-Infinity]], { at: new Date(Number.NaN) }]],
  ['json', [new Blob(['v']), { file: new File(['v'], 'f') }, [new Blob(['v']).stream()]]],
  ['json', [{ upload: Readable.from(['v']) }, { ids: new Set([1]).values() }]],
  ['tuple', ['a', [undefined], [Number.NaN], [{}], ['\ud800']]],
];

export const mistakes: Topic = {
  'a database refuses them, with the right spelling': async ({ db, keys, range }) => {
    await fill(db, keys);
    const rows = [...clears, ...scans, ...ofKeys, ...ofLevels, ...ofDatabases];
    await refusesAll(rows, (call) => call(wrong(db)));
    assert.equal(await db.keys(range).all(), keys);
  },

  'a sublevel refuses them': async ({ db, prefix }) => {
    // The hook that applies the TTL reads no option of the application.
    const sublevel = db.sublevel(prefix, { ttlMs: 3_600_000 });
    await sublevel.put('a', 'old');
    await refusesAll([...clears, ...scans, ...ofKeys, ...ofLevels], (call) =>
      call(wrong(sublevel)),
    );
    await refusesAll([['clear', [sublevel], anObject]], (call) => call(wrong(sublevel)));
    assert.equal(await sublevel.iterator().all(), [['a', 'old']]);
  },

  'a transaction refuses them': async ({ db, prefix }) => {
    const sublevel = db.sublevel(prefix);
    await sublevel.put('a', 'old');
    const rows: Row[] = [...clears, ...scans, ...ofKeys, ['in', [Promise.resolve()], /await it/]];
    await refusesAll(rows, (call) => sublevel.transaction((tx) => call(wrong(tx))));
    assert.equal(await sublevel.iterator().all(), [['a', 'old']]);
  },

  'an unknown option is refused, unless a hook or listener gets it': async ({ db, prefix }) => {
    const parent = db.sublevel(prefix);
    const level = parent.sublevel('below');
    const ways = [
      (call: (level: Untyped) => unknown) => call(wrong(level)),
      (call: (level: Untyped) => unknown) => level.transaction((tx) => call(wrong(tx))),
    ];
    for (const way of ways) await refusesAll([...unknownToWrites, ...unknownToReads], way);
    assert.is(await parent.count(), 0);
    const authors: unknown[] = [];
    parent.on('write', ([write]: object[]) => authors.push(Reflect.get(Object(write), 'author')));
    for (const way of ways) {
      await refusesAll([...unknownToReads, ...scans], way);
      for (const [method, args] of unknownToWrites) await way((one) => one[method]?.(...args));
    }
    assert.equal(authors, Array(ways.length * unknownToWrites.length).fill('ada'));
  },

  'the operations of a write event can be written again': async ({ db, prefix }) => {
    const [source, copy] = [db.sublevel(`${prefix}a`), db.sublevel(`${prefix}b`)];
    const [[operations]] = await Promise.all([once(source, 'write'), source.put('a', 'v')]);
    await copy.batch(operations);
    assert.is(await copy.get('a'), 'v');
  },

  'a chained batch refuses them': async ({ db, keys: [a], own }) => {
    const rows: Row[] = [
      ['put', [a, 'v', { ttl: 1 }], /mean ttlMs/],
      ['put', [a, {}], /valueEncoding/],
      ['put', [a, 'v', unknown], /no option author/],
      ['write', [unknown], /no option author/],
      ['del', [a, { ifMatch: 1 }], /mean ifVersion/],
      ['put', [a, 'v', { ifVersion: undefined }], /ifVersion is undefined/],
      ['del', [a, 7], /ifVersion: 7/],
      ['write', [{ lease: undefined }], /lease is undefined/],
      ['write', [{ ttl: 1 }], /mean ttlMs/],
    ];
    await refusesAll(rows, (call) => call(wrong(own(db.batch().put(a, 'v')))));
    assert.is(await db.get(a), undefined);
  },

  'an async prewrite hook is refused': async ({ db, prefix }) => {
    const hook = async () => undefined;
    const rows = [hook, hook.bind(null)].map((one): Row => ['add', [one], /cannot be async/]);
    for (const { hooks } of [db, db.sublevel(prefix), db.sublevel(prefix, { ttlMs: 1000 })]) {
      await refusesAll(rows, (call) => call(wrong(hooks.prewrite)));
    }
    const level = db.sublevel(prefix);
    const wrapped = () => hook();
    level.hooks.prewrite.add(wrapped);
    await refused('LEVEL_HOOK_ERROR', level.put('a', 'v'));
    level.hooks.prewrite.delete(wrapped);
    await level.put('a', 'v');
  },

  'a hook that changes the type or sublevel of an operation is refused': async ({ db, prefix }) => {
    const level = db.sublevel(prefix);
    await level.put('a', 'old');
    for (const change of [{ type: 'put', value: 'deleted' }, { sublevel: level.sublevel('bin') }]) {
      const hook = (operation: object) => void Object.assign(operation, change);
      level.hooks.prewrite.add(hook);
      await refused('LEVEL_HOOK_ERROR', level.del('a'));
      await refused('LEVEL_HOOK_ERROR', level.batch([{ type: 'del', key: 'a' }]));
      await refused(
        'LEVEL_HOOK_ERROR',
        level.transaction(async (tx) => tx.del('a')),
      );
      level.hooks.prewrite.delete(hook);
    }
    assert.equal(await level.iterator().all(), [['a', 'old']]);
  },

  'a hook that removes itself runs once in an array of operations': async ({ db, prefix }) => {
    const level = db.sublevel(prefix);
    let runs = 0;
    const hook = (): void => {
      runs++;
      level.hooks.prewrite.delete(hook);
    };
    level.hooks.prewrite.add(hook);
    await level.batch([put('a', 'v'), put('b', 'v')]);
    assert.is(runs, 1);
  },

  'arguments that mean no harm pass': async ({ db, prefix }) => {
    const sublevel = db.sublevel(prefix);
    const options = { author: undefined, sync: true, ttl: undefined };
    await sublevel.put('a', 'v', wrong<object>(options));
    await sublevel.put('b', 'v', wrong<object>({ ttl: 3600, ttlMs: 3_600_000 }));
    await sublevel.put('c', 'v', wrong<object>({ ifVersion: undefined, ifAbsent: true }));
    await sublevel.put('c', 'v', wrong(false));
    assert.is(await sublevel.get('a', wrong<object>({ fillCache: false })), 'v');
    const mapped = (method: unknown) =>
      Promise.all(['a'].map(wrong<() => unknown>(method), sublevel));
    assert.equal(await mapped(sublevel.get), ['v']);
    assert.equal(await mapped(sublevel.getEntry), [await sublevel.getEntry('a')]);
    await mapped(sublevel.del);
    await sublevel.clear(wrong<object>({ gt: undefined, gte: 'c' }));
    assert.equal(await sublevel.keys(wrong<object>({ reverse: 1, limit: null })).all(), ['b']);
    await sublevel.clear({ limit: Number.MAX_SAFE_INTEGER });
    assert.is(await sublevel.count(wrong<object>({ highWaterMarkBytes: 1 })), 0);
  },

  'hooks and listeners get unknown options, and excuse no mistake': async ({ db, prefix }) => {
    const [sublevel, seen] = [db.sublevel(prefix), [] as unknown[]];
    const see = (options: object) => void seen.push(Reflect.get(options, 'author'));
    sublevel.hooks.prewrite.add(see);
    sublevel.on('clear', (options) => see(Reflect.get(options, 'custom')));
    const options = wrong<object>({ author: 'ada' });
    await sublevel.clear(wrong<object>({ custom: options }));
    await sublevel.put('a', 'v', options);
    await sublevel.update('a', () => 'v', options);
    await sublevel.batch().put('a', 'v', options).write();
    assert.equal([...new Set(seen)], ['ada']);
    const rows: Row[] = [
      ...ofKeys,
      ['put', ['a', 'v', { maxAge: 1 }], /mean ttlMs.*rename it/],
      ['clear', [{ gt: 5 }], /sorts keys as strings/],
    ];
    await refusesAll(rows, (call) => call(wrong(sublevel)));
    assert.is(await sublevel.get('a'), 'v');
  },

  'an encoding refuses what it would destroy, as key and as value': async ({ db, prefix }) => {
    for (const [encoding, values] of destroyed) {
      const ofValues = wrong<Themis>(db.sublevel(prefix, { valueEncoding: encoding }));
      const ofKeys = wrong<Themis>(db.sublevel(prefix, { keyEncoding: encoding }));
      for (const data of wrong<string[]>(values)) {
        const codes = await Promise.all([
          outcome(ofValues.put('a', data)),
          outcome(ofValues.transaction((tx) => tx.put('a', data))),
          outcome(db.put(`!${prefix}!a`, data, { valueEncoding: encoding })),
          outcome(ofKeys.put(data, 'v')),
        ]);
        assert.equal(
          [...new Set(codes)],
          ['THEMIS_CONFIG_INVALID'],
          `${encoding} ${inspect(data)}`,
        );
      }
    }
    const users = db.sublevel(prefix, { valueEncoding: 'json' }).sublevel('users');
    assert.match(await failureOf(() => users.put('ada', wrong({}))), /valueEncoding.*inherit/);
    users.hooks.prewrite.add((_, batch) => void batch.add(put('index', wrong({}))));
    await refused('LEVEL_HOOK_ERROR', users.put('ada', 'v'));
    assert.is(await db.sublevel(prefix).count(), 0);
  },

  'an encoding keeps all else as abstract-level does': async ({ db, keys: [a] }) => {
    const kept: [encoding: string, value: unknown, stored: string][] = [
      ['utf8', 7n, '7'],
      ['utf8', new URL('http://a/'), 'http://a/'],
      ['hex', '4A', 'J'],
      ['base64', 'Pj4-\nPg', '>>>>'],
      [
        'json',
        { at: new Date(0), none: {}, empty: new Set() },
        '{"at":"1970-01-01T00:00:00.000Z","none":{},"empty":{}}',
      ],
    ];
    for (const [valueEncoding, value, stored] of kept) {
      await db.put(a, value, { valueEncoding });
      assert.is(await db.get(a), stored);
    }
  },

  'a custom encoding keeps the name of a built-in one': async ({ db, prefix }) => {
    const encode = (text: string) => `<${text}`;
    const own = { name: 'tuple', format: 'utf8', encode, decode: String } as const;
    const sublevel = db.sublevel<string, string>(prefix, { valueEncoding: own });
    await sublevel.put('a', 'v');
    assert.is(await sublevel.get('a'), '<v');
  },
};
