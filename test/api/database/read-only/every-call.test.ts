/** With `readOnly`, each public call works as a read or is refused, and no saga runs a step. */
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, Themis, type ThemisOptions } from '../../../../src/index.ts';
import { Waiters } from '../../../../src/runtime/base/index.ts';
import { codeOfFailure } from '../../../crash/memory-machine.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';

interface Setting {
  readonly db: Themis;
  /** A position from before the first write. */
  readonly since: string;
  /** Stands for user code that must not run. */
  readonly effect: () => string;
}

type Call = (setting: Setting) => unknown;

const reads: Record<string, [call: Call, result: unknown]> = {
  get: [({ db }) => Promise.all([db.get('a'), db.get('expired')]), ['1', undefined]],
  getSync: [({ db }) => db.getSync('a'), '1'],
  getMany: [({ db }) => db.getMany(['a', 'b']), ['1', '2']],
  getEntry: [async ({ db }) => (await db.getEntry('a'))?.value, '1'],
  getStream: [({ db }) => text(db.getStream('a')), '1'],
  has: [({ db }) => db.has('a'), true],
  hasMany: [({ db }) => db.hasMany(['a', 'c']), [true, false]],
  stat: [async ({ db }) => (await db.stat('a'))?.bytes, 1],
  count: [({ db }) => db.count({ gte: 'a' }), 2],
  keys: [({ db }) => db.keys({ gte: 'a' }).all(), ['a', 'b']],
  values: [({ db }) => db.values({ gte: 'a' }).all(), ['1', '2']],
  iterator: [({ db }) => db.iterator({ gte: 'a', limit: 1 }).all(), [['a', '1']]],
  snapshot: [({ db }) => db.get('a', { snapshot: db.snapshot() }), '1'],
  sublevel: [({ db }) => db.sublevel('s').get('a'), undefined],
  transaction: [({ db }) => db.transaction((tx) => tx.getMany(['a', 'b'])), ['1', '2']],
  update: [({ db }) => db.update('a', () => undefined), undefined],
  collection: [async ({ db }) => (await db.collection('old', { key: ['id'] })).count(), 0],
  transactions: [async ({ db }) => [...(await db.transactions.list())], []],
  leases: [({ db }) => Promise.all([db.leases.list(), db.leases.get('l')]), [[], undefined]],
  saga: [({ db }) => db.saga('order', 'done', { id: 'done' }), { charge: 'charged' }],
  sagas: [async ({ db }) => (await db.sagas.list()).map(({ id }) => id), ['open', 'parked']],
  watch: [
    async ({ db, since }) => (await db.watch({ since, gte: 'a', lte: 'a' }).next()).value?.changes,
    [{ type: 'put', key: 'a', value: '1' }],
  ],
  approximateSize: [async ({ db }) => (await db.approximateSize('a', 'z')) >= 0, true],
  contents: [async ({ db }) => (await db.contents()).keys >= 2, true],
  devices: [({ db }) => db.devices(), []],
  backup: [async ({ db }) => (await db.backup(temporaryFolder())).entries >= 2, true],
  info: [async ({ db }) => (await db.info()).location === db.location, true],
  health: [async ({ db }) => (await db.health()).verdict, 'healthy'],
  metrics: [async ({ db }) => (await db.metrics()).includes('themis_'), true],
  events: [async ({ db }) => Array.isArray(await db.events()), true],
  slo: [async ({ db }) => typeof (await db.slo()), 'object'],
  capacity: [async ({ db }) => typeof (await db.capacity()), 'object'],
  traffic: [async ({ db }) => Array.isArray((await db.traffic()).slowCalls), true],
};

const refused: Record<string, Call> = {
  put: ({ db }) => db.put('a', '2'),
  'put with a condition': ({ db }) => db.put('c', '2', { ifAbsent: true }),
  'put with an expiry': ({ db }) => db.put('c', '2', { ttlMs: 1_000 }),
  'put in a sublevel': ({ db }) => db.sublevel('s').put('a', '2'),
  putVersioned: ({ db }) => db.putVersioned('a', '2'),
  batchVersioned: ({ db }) => db.batchVersioned([{ type: 'del', key: 'a' }]),
  putStream: ({ db, effect }) => {
    const source = async function* () {
      yield effect();
    };
    return db.putStream('a', source());
  },
  del: ({ db }) => db.del('a'),
  batch: ({ db }) => db.batch().put('a', '2').del('b').write(),
  clear: ({ db }) => db.clear({ gte: 'x' }),
  transaction: ({ db }) => db.transaction((tx) => tx.put('a', '2')),
  update: ({ db }) => db.update('a', () => '2'),
  increment: ({ db }) => db.increment('a'),
  commit: ({ db }) => db.commit([{ type: 'increment', key: 'a' }]),
  'a new collection': ({ db }) => db.collection('new', { key: ['id'] }),
  dropCollection: ({ db }) => db.dropCollection('old'),
  'transactions.resolve': ({ db }) => db.transactions.resolve('id'),
  lease: ({ db }) => db.lease('l'),
  'a new saga': ({ db }) => db.saga('order', 'new', { id: 'new' }),
  'an unfinished saga': ({ db }) => db.saga('order', 'open', { id: 'open' }),
  'sagas.resume': ({ db }) => db.sagas.resume('parked'),
  takeSnapshot: ({ db }) => db.takeSnapshot(),
  compactRange: ({ db }) => db.compactRange('a', 'z'),
  repair: ({ db }) => db.repair(),
  scrub: ({ db }) => db.scrub(),
  addDevice: ({ db }) => db.addDevice(temporaryFolder()),
  replaceDevice: ({ db }) => db.replaceDevice(1, temporaryFolder()),
  removeDevice: ({ db }) => db.removeDevice(1),
};

/** Leaves a completed, a parked and an interrupted saga. Resolves with the first position. */
async function prepare(folder: string, options: ThemisOptions): Promise<string> {
  const db = await open(folder, { ...options, segmentBytes: 1 << 20 });
  const since = await db.watch().started();
  await db.batch().put('a', '1').put('b', '2').write();
  await db.collection('old', { key: ['id'] });
  const called = new Waiters();
  const run = ({ input }: { input: unknown }) => {
    if (input === 'done') return 'charged';
    // A result that cannot be stored parks the saga.
    return input === 'parked' ? (1n as never) : new Promise<never>(() => called.wake());
  };
  db.registerSaga('order', { steps: [{ name: 'charge', isPivot: true, run }] });
  await db.saga('order', 'done', { id: 'done' });
  await codeOfFailure(db.saga('order', 'parked', { id: 'parked' }));
  const interrupted = codeOfFailure(db.saga('order', 'open', { id: 'open' }));
  await called.wait();
  await db.put('expired', '1', { ttlMs: 1 });
  await Promise.all([db.close(), interrupted]);
  return since;
}

for (const [form, options] of Object.entries({ plain: {}, replicas: { replicas: 3, shards: 2 } })) {
  test(`${form}: each call reads or is refused`, async () => {
    const folder = temporaryFolder();
    const since = await prepare(folder, options as ThemisOptions);
    const db = await open(folder, { readOnly: true });
    let effects = 0;
    const effect = () => `${++effects}`;
    try {
      db.registerSaga('order', { steps: [{ name: 'charge', isPivot: true, run: effect }] });
      for (const [name, call] of Object.entries(refused)) {
        const code = await codeOfFailure(Promise.resolve(call({ db, since, effect })));
        assert.is(code, 'THEMIS_READ_ONLY', name);
      }
      for (const [name, [call, result]] of Object.entries(reads)) {
        assert.equal(await call({ db, since, effect }), result, name);
      }
      assert.is(effects, 0);
    } finally {
      await db.close();
    }
  });
}

test('the tables name every method that Themis adds', () => {
  const known = [
    ...Object.keys({ ...reads, ...refused }),
    'constructor',
    'location',
    'registerSaga',
  ];
  const names = Object.getOwnPropertyNames(Themis.prototype);
  assert.equal(
    names.filter((name) => !name.startsWith('_') && !known.includes(name)),
    [],
  );
});

test('a restore makes no store with readOnly', async () => {
  const target = join(temporaryFolder(), 'new');
  const restored = restore(temporaryFolder(), target, { store: { readOnly: true } });
  assert.is(await codeOfFailure(restored), 'THEMIS_CONFIG_INVALID');
});

test.run();
