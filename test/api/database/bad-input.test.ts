/**
 * Bad arguments and wrong use of an open database: each is answered with its code at once, and
 * costs nothing: what was written before still reads back, and writing goes on.
 */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, Themis, type ThemisOptions } from '../../../src/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits, type Option, optionTable } from '../../../src/runtime/config/index.ts';
import { runWriter } from '../../crash/writer-process.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const MiB = 1024 * 1024;
const options = { segmentBytes: MiB } as const;
const parent = temporaryFolder();
const shared = join(parent, 'shared');
const asBytes = { valueEncoding: 'buffer' } as const;
let canaries = 0;

/** The code of what is thrown or rejected, its class where it has none, or `ok`. */
async function codeFrom(work: () => unknown): Promise<string> {
  try {
    await work();
    return 'ok';
  } catch (error) {
    // What opening failed with is the cause of abstract-level's own error.
    const cause = error instanceof Error ? codeOf(error.cause) : undefined;
    const own = codeOf(error) ?? (error instanceof Error ? error.constructor.name : 'no error');
    return own === 'LEVEL_DATABASE_NOT_OPEN' && cause !== undefined ? cause : own;
  }
}

async function assertAlive(db: Themis): Promise<void> {
  assert.is(await db.get('canary'), 'sings');
  const key = `canary ${++canaries}`;
  await db.put(key, key);
  assert.is(db.getSync(key), key);
}

async function withDatabase(work: (db: Themis, folder: string) => Promise<void>): Promise<void> {
  const folder = join(parent, `own-${++canaries}`);
  const db = await open(folder, options);
  try {
    await db.put('canary', 'sings');
    await work(db, folder);
  } finally {
    await db.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

/** A value that the types forbid, as a program without types would give it. */
function wrong<T>(value: unknown): T {
  return value as T;
}

type Row = readonly [what: string, code: string, work: (db: Themis) => unknown];

const keyTooLong = 'k'.repeat(limits.keyBytesMax + 1);
const longest = 'k'.repeat(limits.keyBytesMax);
const valueTooLong = Buffer.alloc(limits.valueBytesMax + 1);
const put = (key: string) => ({ type: 'put', key, value: 'v' }) as const;

const rows: readonly Row[] = [
  ['a key of null', 'LEVEL_INVALID_KEY', (db) => db.put(wrong(null), 'v')],
  ['a key of undefined', 'LEVEL_INVALID_KEY', (db) => db.put(wrong(undefined), 'v')],
  ['a key of null for get', 'LEVEL_INVALID_KEY', (db) => db.get(wrong(null))],
  ['a key of undefined for getSync', 'LEVEL_INVALID_KEY', (db) => db.getSync(wrong(undefined))],
  ['a key of undefined for del', 'LEVEL_INVALID_KEY', (db) => db.del(wrong(undefined))],
  ['a key of null for has', 'LEVEL_INVALID_KEY', (db) => db.has(wrong(null))],
  ['keys that are no list', 'THEMIS_CONFIG_INVALID', (db) => db.getMany(wrong('abc'))],
  ['a key of null among many', 'LEVEL_INVALID_KEY', (db) => db.getMany(['canary', wrong(null)])],
  ['an empty key', 'ok', (db) => db.put('', 'v')],
  ['the longest key', 'ok', (db) => db.put(longest, 'v')],
  ['a key too long', 'THEMIS_KEY_TOO_LARGE', (db) => db.put(keyTooLong, 'v')],
  ['a key too long in bytes', 'THEMIS_KEY_TOO_LARGE', (db) => db.put('é'.repeat(8193), 'v')],
  ['deleting a key too long', 'THEMIS_KEY_TOO_LARGE', (db) => db.del(keyTooLong)],
  ['reading a key too long', 'ok', (db) => db.get(keyTooLong)],
  ['a value of null', 'LEVEL_INVALID_VALUE', (db) => db.put('k', wrong(null))],
  ['a value of undefined', 'LEVEL_INVALID_VALUE', (db) => db.put('k', wrong(undefined))],
  ['an empty value', 'ok', (db) => db.put('k', '')],
  [
    'a value too long for the log',
    'ok',
    (db) => db.put<string, Buffer>('k', valueTooLong, asBytes),
  ],
  [
    'a value too long for the segments',
    'ok',
    (db) => db.put<string, Buffer>('k', valueTooLong.subarray(0, MiB), asBytes),
  ],
  [
    'a value too long for the log in a batch',
    'ok',
    (db) => db.batch<string, Buffer>([{ type: 'put', key: 'k', value: valueTooLong }], asBytes),
  ],
  ['a batch that is no list', 'THEMIS_CONFIG_INVALID', (db) => db.batch(wrong({ type: 'put' }))],
  ['a batch of null', 'THEMIS_CONFIG_INVALID', (db) => db.batch(wrong(null))],
  [
    'an operation of no type',
    'THEMIS_CONFIG_INVALID',
    (db) => db.batch([wrong({ key: 'k', value: 'v' })]),
  ],
  [
    'an operation of wrong type',
    'THEMIS_CONFIG_INVALID',
    (db) => db.batch([wrong({ type: 'x', key: 'k' })]),
  ],
  ['an operation that is none', 'LEVEL_INVALID_KEY', (db) => db.batch([wrong(null)])],
  ['a bad key in a batch', 'LEVEL_INVALID_KEY', (db) => db.batch([put('a'), put(wrong(null))])],
  ['a long key in a batch', 'THEMIS_KEY_TOO_LARGE', (db) => db.batch([put('a'), put(keyTooLong)])],
  ['an empty batch', 'ok', (db) => db.batch([])],
  [
    'too many operations',
    'THEMIS_BATCH_TOO_LARGE',
    (db) => db.batch(Array.from({ length: limits.batchOperationsMax + 1 }, () => put('a'))),
  ],
  [
    'too many bytes in a batch',
    'THEMIS_BATCH_TOO_LARGE',
    (db) =>
      db.batch(Array.from({ length: 20 }, () => ({ ...put('a'), value: 'x'.repeat(60_000) }))),
  ],
  [
    'an unknown encoding of a call',
    'LEVEL_ENCODING_NOT_FOUND',
    (db) => db.get('k', wrong<object>({ keyEncoding: 'no' })),
  ],
  [
    'a wrong encoding of a call',
    'THEMIS_CONFIG_INVALID',
    (db) => db.put('k', 'v', wrong({ valueEncoding: 5 })),
  ],
  ['a bound of null, which is no bound', 'ok', (db) => db.iterator({ gte: wrong(null) }).all()],
  ['a negative size', 'ok', (db) => db.iterator().nextv(-1)],
  ['a size that is no number', 'THEMIS_CONFIG_INVALID', (db) => db.iterator().nextv(wrong('ten'))],
  [
    'two reads of one iterator at once',
    'LEVEL_ITERATOR_BUSY',
    async (db) => {
      const iterator = db.iterator();
      try {
        await Promise.all([iterator.next(), iterator.next()]);
      } finally {
        await iterator.close();
      }
    },
  ],
  [
    'a read of a closed iterator',
    'LEVEL_ITERATOR_NOT_OPEN',
    async (db) => {
      const iterator = db.iterator();
      await iterator.close();
      await iterator.next();
    },
  ],
  ...(['get', 'getMany', 'getSync', 'iterator', 'has'] as const).map(
    (name): Row => [
      `${name} at a closed snapshot`,
      'LEVEL_SNAPSHOT_NOT_OPEN',
      async (db) => {
        const snapshot = db.snapshot();
        await snapshot.close();
        if (name === 'get') await db.get('canary', { snapshot });
        if (name === 'getMany') await db.getMany(['canary'], { snapshot });
        if (name === 'getSync') db.getSync('canary', { snapshot });
        if (name === 'iterator') await db.iterator({ snapshot }).all();
        if (name === 'has') await db.has('canary', { snapshot });
      },
    ],
  ),
];

test('bad keys, values, batches, encodings and reads: the code, and nothing is lost', async () => {
  const db = await open(shared, options);
  await db.put('canary', 'sings');
  for (const [what, code, work] of rows) {
    assert.is(await codeFrom(() => work(db)), code, what);
    await assertAlive(db);
  }
  assert.is(await db.get('a'), undefined, 'nothing of a refused batch was written');
  await db.close();
  const again = await open(shared, options);
  await assertAlive(again);
  for (let i = 1; i < canaries; i++) assert.is(await again.get(`canary ${i}`), `canary ${i}`);
  await again.close();
});

test('a snapshot of another database, or something else in its place, is refused', () =>
  withDatabase((one) =>
    withDatabase(async (other) => {
      const snapshot = other.snapshot();
      const outcomes = [
        await codeFrom(() => one.get('canary', { snapshot })),
        await codeFrom(() => one.getSync('canary', { snapshot: wrong<never>({}) })),
      ];
      assert.equal(outcomes, ['THEMIS_CONFIG_INVALID', 'THEMIS_CONFIG_INVALID']);
      await snapshot.close();
      await assertAlive(one);
    }),
  ));

/** Values that this option must not have. */
function wrongValues({ range }: Option): readonly unknown[] {
  const never = [null, {}, [], () => 1, Symbol('x'), Number.NaN];
  switch (range.kind) {
    case 'boolean':
      return [...never, 'yes', 1];
    case 'text':
      return [...never, '', 5, true];
    case 'sublevel':
      return [...never, '', 5, 'a!', 'a b', 'ä', '$orders', 'a/', ['a']];
    case 'encoding':
      return ['', 5, true, 'no such encoding', {}, null];
    case 'paths':
    case 'redundancy':
    case 'redundancyByPrefix':
      return [...never, '', 5, true, ['']];
    case 'objectives':
      return [null, [], () => 1, 5, true, 'fast', { availability: 1 }];
    case 'function':
      return [null, {}, [], '', 5, true];
    case 'registry':
      return [...never, '', 5, true];
    case 'choice':
      return [...never, '', 'no such choice', 5, true];
    case 'integer':
    case 'bytes': {
      const outside = [range.min - 1, range.max + 1, range.min + 0.5, -1, Infinity];
      return [...never, ...outside, '', 'ten', '-5', true, String(range.min - 1)];
    }
  }
}

test('every option with every wrong value is refused before anything is touched', async () => {
  let tried = 0;
  for (const option of optionTable) {
    for (const value of wrongValues(option)) {
      const folder = join(parent, 'never');
      const given: Record<string, unknown> = { location: folder, [option.name]: wrong(value) };
      const { location, ...rest } = given;
      const code = await codeFrom(() => open(wrong<string>(location), wrong<ThemisOptions>(rest)));
      const expected =
        option.range.kind === 'encoding'
          ? /^(THEMIS_CONFIG_INVALID|LEVEL_ENCODING_NOT_FOUND|LEVEL_ENCODING_NOT_SUPPORTED|TypeError)$/
          : /^THEMIS_CONFIG_INVALID$/;
      assert.match(code, expected, `${option.name} is ${String(value)}`);
      assert.not(existsSync(folder), `${option.name} is ${String(value)}`);
      tried++;
    }
  }
  assert.ok(tried > 100);
  for (const given of [{ segmentByte: MiB }, { sync: true }, { toString: 1 }, 'text', ['list']]) {
    assert.is(
      await codeFrom(() => open(shared, wrong<ThemisOptions>(given))),
      'THEMIS_CONFIG_INVALID',
    );
  }
});

const calls: Readonly<Record<string, (db: Themis) => unknown>> = {
  put: (db) => db.put('k', 'v'),
  del: (db) => db.del('k'),
  batch: (db) => db.batch([put('k')]),
  'chained batch': (db) => db.batch().put('k', 'v').write(),
  get: (db) => db.get('k'),
  getSync: (db) => db.getSync('k'),
  getMany: (db) => db.getMany(['k']),
  has: (db) => db.has('k'),
  clear: (db) => db.clear(),
  iterator: (db) => db.iterator().all(),
  keys: (db) => db.keys().all(),
  snapshot: (db) => db.snapshot(),
  health: (db) => db.health(),
  info: (db) => db.info(),
  metrics: (db) => db.metrics(),
  takeSnapshot: (db) => db.takeSnapshot(),
};

test('every call on a closed database is refused; closing twice is fine; it can be reopened', () =>
  withDatabase(async (db) => {
    await Promise.all([db.close(), db.close()]);
    await db.close();
    for (const [name, call] of Object.entries(calls)) {
      const code = await codeFrom(() => call(db));
      assert.match(code, /^(LEVEL_(DATABASE|ITERATOR|BATCH)_NOT_OPEN|THEMIS_CLOSED)$/, name);
    }
    await db.open();
    await assertAlive(db);
  }));

test('closing waits for 10,000 puts in flight, those included that wait for room', () =>
  withDatabase(async (db, folder) => {
    const keys = Array.from({ length: 10_000 }, (_, i) => `key ${i}`);
    const answers = keys.map((key) => codeFrom(() => db.put(key, key.repeat(1_000))));
    const iterator = db.iterator();
    const reading = codeFrom(() => iterator.all());
    const [codes] = await Promise.all([Promise.all(answers), db.close()]);
    await reading;
    const again = await open(folder, options);
    const values = await again.getMany(keys);
    assert.ok(codes.every((code) => code === 'ok'));
    for (const [at, key] of keys.entries()) assert.is(values[at], key.repeat(1_000));
    await again.close();
  }));

test('a folder that is open is refused here and in another process, and serves on', () =>
  withDatabase(async (db, folder) => {
    assert.is(await codeFrom(() => open(folder, options)), 'LEVEL_LOCKED');
    assert.is(await codeFrom(() => new Themis(folder, options).open()), 'LEVEL_LOCKED');
    const job = { folder, seed: 1, round: 1, options, snapshots: false };
    const child = await runWriter(job, null);
    assert.match(child.errors, 'LEVEL_LOCKED');
    assert.not(child.ready);
    await assertAlive(db);
    await db.close();
    const reopened: ThemisOptions = { ...options };
    const again = await open(folder, reopened);
    await assertAlive(again);
    await again.close();
  }));

test('opening and closing in any order, without waiting, ends in the last state asked for', () =>
  withDatabase(async (db) => {
    const steps = [db.close(), db.open(), db.close(), db.open()].map((step) =>
      codeFrom(() => step),
    );
    const codes = await Promise.all(steps);
    for (const code of codes) assert.match(code, /^(ok|LEVEL_DATABASE_NOT_(OPEN|CLOSED))$/);
    assert.is(db.status, 'open');
    await assertAlive(db);
  }));

test.run();
