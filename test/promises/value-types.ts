/** Data comes back as it went in: docs/learn/KEYS.md, "Records" and "Temporal". */
import { deepStrictEqual } from 'node:assert';
import { Blob, File } from 'node:buffer';
import { createSecretKey } from 'node:crypto';
import { inspect } from 'node:util';
import { runInNewContext } from 'node:vm';
import * as assert from 'uvu/assert';
import type { KeyPart } from '../../src/index.ts';
import { openQueue } from '../../src/modules/queue/index.ts';
import { errorOf, gate, hourMs, outcome, refused, type Topic, wrong } from './trial.ts';

const invalid = 'THEMIS_CONFIG_INVALID';
const { Duration, Instant, PlainDate } = Temporal;
const start = Instant.from('2030-01-01T08:00:00Z');

/** A deep comparison takes any two values of one Temporal class for equal. */
function described(value: unknown): string {
  const { milliseconds, epochNanoseconds } = Object(value);
  return `${Object.prototype.toString.call(value)} ${value} ${milliseconds} ${epochNanoseconds}`;
}

/** Each list ascends, and the lists are in the order of their types. */
const ascending: Readonly<Record<string, readonly KeyPart[]>> = {
  date: [new Date(-1), new Date(8e15)],
  instant: [
    new Instant(-8_640n * 10n ** 18n),
    ...[-256n, -1n, 0n, 1n].map((ns) => new Instant(ns)),
    ...[0, 1, 1e8, 12e7, 1e9].map((nanoseconds) => start.add({ nanoseconds })),
    new Instant(8_640n * 10n ** 18n),
  ],
  plainDate: [
    ...['-271821-04-19', '-000001-01-31', '-000001-12-01', '0000-01-01', '2030-01-31'],
    ...['2030-02-01[u-ca=hebrew]', '2030-02-02', '+010000-01-01'],
  ].map((text) => PlainDate.from(text)),
  duration: ['-P1D', 'PT0S', 'PT0.000000001S', 'PT5M', 'PT10M', 'P1D', 'PT25H', 'P1M', 'P1Y'].map(
    (text) => Duration.from(text),
  ),
};

const times = [
  start.add({ nanoseconds: 1 }),
  runInNewContext('Temporal.Instant.from("2030-01-01T00:00Z")'),
  PlainDate.from('2030-02-01[u-ca=hebrew]'),
  Duration.from('-P1Y2M3W4DT5H6M7.008009001S'),
  Duration.from({ milliseconds: 1_500 }),
  new Duration(),
  // The second of two equal times on the clock, and an offset with seconds.
  Temporal.ZonedDateTime.from('2030-10-27T02:30+01:00[Europe/Berlin]'),
  Temporal.ZonedDateTime.from('1970-01-01T00:00[Africa/Monrovia]'),
  Temporal.PlainDateTime.from('2030-01-01T08:00:00.5'),
  Temporal.PlainTime.from('08:00'),
  Temporal.PlainYearMonth.from('2030-01'),
  Temporal.PlainMonthDay.from('02-29'),
];

const typedArrays = [
  ...[Int8Array, Uint8ClampedArray, Int16Array, Uint16Array, Int32Array, Uint32Array],
  ...[Float16Array, Float32Array, Float64Array],
]
  .map((Class): ArrayBufferView => new Class([9, -1.5, 100, Number.NaN]).subarray(1))
  .concat(BigInt64Array.of(-(2n ** 63n)), BigUint64Array.of(2n ** 63n), new Float32Array());

class Point {
  x = 1;
  #cached = 0;
  get [Symbol.toStringTag]() {
    return 'Point';
  }
  *[Symbol.iterator]() {
    yield this.x + this.#cached;
  }
}

class Money {
  readonly #cents = 7;
  get cents() {
    return this.#cents;
  }
}

const keptByJson: readonly (readonly [value: unknown, stored: string])[] = [
  [new Point(), '{"x":1}'],
  [new (class Empty {})(), '{}'],
  [Object.assign(Object.create(null), { a: 1 }), '{"a":1}'],
  [runInNewContext('({ a: [{}] })'), '{"a":[{}]}'],
  [Object.assign(new Money(), { toJSON: () => 7 }), '7'],
  [new URL('a:b'), '"a:b"'],
  [Buffer.of(1), '{"type":"Buffer","data":[1]}'],
  [start, '"2030-01-01T08:00:00Z"'],
  [Object('boxed'), '"boxed"'],
];

const lostByJson: readonly (readonly [value: unknown, advice: RegExp])[] = [
  [new URLSearchParams('customer=1'), /Array\.from/],
  [new Headers({ a: '1' }), /Array\.from/],
  [new FormData(), /Array\.from/],
  [Object.assign(new Map([[1, 2]]), { name: 'cache' }), /Array\.from/],
  [new Response('v'), /plain object/],
  [new Error('why'), /plain object/],
  [Object.assign(new Error('why'), { code: 'E' }), /plain object/],
  [new Money(), /plain object/],
  [new WeakMap(), /plain object/],
  [createSecretKey(Buffer.of(1)), /plain object/],
  [Uint8Array.of(1), /array of numbers/],
  [Float32Array.of(1), /array of numbers/],
  [new ArrayBuffer(1), /array of numbers/],
  [new File(['v'], 'f'), /stream\(\) to putStream/],
  [new Blob(['v']).stream(), /Give it to putStream/],
];

export const valueTypes: Topic = {
  'json takes own fields and toJSON, and refuses other content': async ({ db, keys: [a, b] }) => {
    const asJson = { valueEncoding: 'json' };
    for (const [value, stored] of keptByJson) {
      await db.put(a, [value], asJson);
      assert.is(await db.get(a), `[${stored}]`);
    }
    for (const [value, advice] of lostByJson) {
      const { code, message } = await errorOf(db.put(b, { in: [value] }, asJson));
      assert.is(code, invalid);
      assert.match(message, advice);
      await refused(invalid, db.get({ value }, { keyEncoding: 'json' }));
      if (ArrayBuffer.isView(value) || value instanceof ArrayBuffer) continue;
      // Objects with their own `toString` are stored as strings.
      if (value instanceof Error || value instanceof URLSearchParams) continue;
      assert.match((await errorOf(db.put(b, wrong(value)))).message, advice, inspect(value));
    }
    await refused(invalid, db.put(b, { toJSON: () => ({ items: new Set([1]) }) }, asJson));
    assert.is(await db.get(b), undefined);
  },

  'an ArrayBuffer is bytes, and a write copies it': async ({ db, prefix }) => {
    const files = db.sublevel(prefix, { keyEncoding: 'tuple', valueEncoding: 'buffer' });
    const things = await db.collection(prefix, { key: ['id'] });
    const given = Uint8Array.of(1, 0);
    const { buffer } = given;
    const puts = [files.put(wrong([buffer]), buffer), things.put({ id: buffer })];
    given.fill(9);
    await Promise.all(puts);
    const bytes = Buffer.of(1, 0);
    deepStrictEqual(await files.iterator().all(), [[[bytes], bytes]]);
    deepStrictEqual(await things.get([bytes]), { id: bytes });
  },

  'records and jobs keep times and typed arrays': async ({ db, prefix }) => {
    const check = (found: unknown) => {
      const kept = found as { times: unknown[]; typedArrays: ArrayBufferView[] };
      assert.equal(kept.times.map(described), times.map(described));
      deepStrictEqual(kept.typedArrays, typedArrays);
      assert.ok(kept.typedArrays.every((one) => one.buffer.byteLength === one.byteLength));
    };
    const things = await db.collection(prefix, { key: ['id'] });
    await things.put({ id: 1, times, typedArrays });
    await things.update([1], (old) => ({ ...old, seen: true }));
    check(await things.get([1]));
    check((await things.page()).records[0]);
    const queue = openQueue(db, `${prefix}-jobs`);
    await queue.add({ times, typedArrays });
    const [ran, stop] = [gate(), new AbortController()];
    let data: unknown;
    const handler = (job: { data: unknown }) => {
      data = job.data;
      ran.open();
    };
    const working = queue.work(handler, { signal: stop.signal });
    await Promise.race([ran.opened, working]);
    stop.abort();
    await working;
    check(data);
  },

  'tuples sort times, and refuse a bound of another type': async ({ db, prefix }) => {
    const level = db.sublevel<KeyPart[], string>(prefix, { keyEncoding: 'tuple' });
    const parts = Object.values(ascending).flat();
    const puts = parts.map((part) => ({ type: 'put', key: [part, 1], value: '' }) as const);
    await level.batch(wrong<never[]>(puts.toReversed()));
    const keys = await level.keys().all();
    assert.equal(keys.flat().map(described), parts.flatMap((one) => [one, 1]).map(described));
    await refused(invalid, level.keys({ gte: [String(start)] }).all());
    await refused(invalid, level.put(wrong([start.toZonedDateTimeISO('UTC')]), ''));
  },

  'keys and indexes sort times, and keep their type': async ({ db, prefix }) => {
    for (const [type, parts] of Object.entries(ascending)) {
      const indexes = { byV: { fields: ['v'], nulls: 'last' } } as const;
      const things = await db.collection(`${prefix}-${type}`, { key: ['id'], indexes });
      await things.putMany([...parts.map((v) => ({ id: v, v })).toReversed()]);
      const [first, ...later] = parts as [KeyPart];
      for (const order of [things, things.by('byV')]) {
        const { records } = await order.page({ gt: [first] });
        assert.equal(
          records.map(({ v }) => described(v)),
          later.map(described),
        );
      }
      const other = type === 'instant' ? new Date(0) : start;
      await refused('THEMIS_RECORD_INVALID', things.put({ id: first, v: other }));
      await refused(invalid, things.by('byV').count({ gte: [other] }));
      // 0.6.0 refuses this format, and could not compute the entries.
      const { format } = JSON.parse(String(await db.get(`!$!${prefix}-${type}`)));
      assert.is(format, type === 'date' ? 2 : 4);
    }
  },

  'equal durations are one key, and a spelled one is no bound': async ({ db, prefix }) => {
    const hours = ['PT1H', 'PT60M', 'PT3600S'].map((text) => Duration.from(text));
    const things = await db.collection(prefix, { key: ['id'], indexes: { byV: ['v'] } });
    await things.putMany(hours.map((v, id) => ({ id, v })));
    const index = things.by('byV');
    for (const hour of hours) {
      const at = [hour] as const;
      const ranges = [{ lte: at }, { gte: at }, { lt: at }, { gt: at }];
      assert.equal(await Promise.all(ranges.map((range) => index.count(range))), [3, 3, 0, 0]);
    }
    assert.is(String((await things.get([1]))?.['v']), 'PT60M');
    const level = db.sublevel<KeyPart[], string>(prefix, { keyEncoding: 'tuple' });
    await level.put(['stored', Duration.from('PT15M')], '');
    await level.put(['spelled', 'PT15M'], '');
    await refused(invalid, level.clear({ prefix: ['stored'], gt: ['stored', 'PT2H'] }));
    const late = ['spelled', Duration.from('PT2H')];
    await refused(invalid, level.clear({ prefix: ['spelled'], lt: late }));
    assert.is(await level.count(), 2);
  },

  'an update notices a schema that moves a time': async ({ db, prefix }) => {
    const validate = (value: unknown) => {
      const { id, ttl } = value as { id: number; ttl: Temporal.Duration };
      return { value: { id, ttl: ttl.add(ttl) } };
    };
    const things = await db.collection(prefix, {
      key: ['id'],
      schema: { '~standard': { validate } },
    });
    await things.put({ id: 1, ttl: Duration.from('PT1H') });
    await things.update([1], (old) => ({ ...old }));
    assert.is(String((await things.get([1]))?.ttl), 'PT2H');
  },

  'string keys refuse an instant that would sort wrongly': async ({ db, prefix }) => {
    const late = start.add({ milliseconds: 500 });
    for (const keyEncoding of ['utf8', 'json']) {
      const level = db.sublevel<unknown, unknown>(`${prefix}-${keyEncoding}`, { keyEncoding });
      const calls = [
        () => level.put(late, 'v'),
        () => level.batch([{ type: 'put', key: late, value: 'v' }]),
        () => level.transaction((tx) => tx.put(late, 'v')),
        () => level.keys({ gte: late }).all(),
      ];
      for (const call of calls) await refused(invalid, call);
      await level.put(start, late);
      await level.put(PlainDate.from('2030-01-02'), 'v');
      assert.equal(await level.values({ gte: start }).all(), [String(late), 'v']);
    }
  },

  'every write takes a duration as TTL, and an instant as expiry': async ({ db, prefix }) => {
    const things = await db.collection(prefix, { key: ['id'] });
    const level = db.sublevel<string, unknown>(prefix, { valueEncoding: 'json' });
    const writes: Record<string, (key: string, options: object) => Promise<unknown>> = {
      put: (key, options) => level.put(key, 1, options),
      batch: (key, options) => level.batch([{ type: 'put', key, value: 1, ...options }]),
      chained: (key, options) => level.batch().put(key, 1).write(options),
      update: (key, options) => level.update(key, () => 1, options),
      increment: (key, options) => level.increment(key, 1, options),
      tx: (key, options) => level.transaction((tx) => tx.put(key, 1, options)),
      commit: (key, options) =>
        db.commit([{ type: 'put', sublevel: level, key, value: 1, ...options }]),
      stream: (key, options) => level.putStream(key, new Blob(['1']).stream(), options),
      record: (id, options) => things.put({ id }, options),
    };
    const expiryOf = async (key: string) =>
      Number(((await level.getEntry(key)) ?? (await things.getEntry([key])))?.expiresMs);
    const day = Duration.from({ days: 1 });
    await db.sublevel(prefix, { ttlMs: day }).put('default', '1');
    const dayMs = await expiryOf('default');
    const at = Instant.fromEpochMilliseconds(dayMs);
    await level.put('number', 1, { ttlMs: 24 * hourMs });
    assert.ok(Math.abs((await expiryOf('number')) - dayMs) < hourMs);
    for (const [name, write] of Object.entries(writes)) {
      await write(`${name} for`, { ttlMs: day });
      assert.ok(Math.abs((await expiryOf(`${name} for`)) - dayMs) < hourMs, name);
      await write(`${name} until`, { expiresMs: at });
      assert.is(await expiryOf(`${name} until`), dayMs, name);
      const mistakes = [{ ttlMs: at }, { ttlMs: Duration.from('P1M') }, { expiresMs: day }];
      for (const options of mistakes)
        assert.is(await outcome(() => write(name, options)), invalid, name);
    }
    await (await db.lease(prefix, { ttlMs: Duration.from('PT1M') })).release();
  },

  'a job takes a duration as delay, and an instant as due time': async ({ db, prefix }) => {
    const queue = openQueue(db, prefix);
    const dueOf = async (options: Parameters<typeof queue.add>[1]) =>
      Number((await queue.get((await queue.add(1, options)).id))?.timeMs);
    const weekMs = await dueOf({ delayMs: 168 * hourMs });
    assert.ok(Math.abs((await dueOf({ delayMs: Duration.from('P1W') })) - weekMs) < hourMs);
    const at = Instant.fromEpochMilliseconds(weekMs);
    assert.is(await dueOf({ dueMs: at }), weekMs);
    assert.is(await dueOf({ dueMs: at.toZonedDateTimeISO('Asia/Tokyo') }), weekMs);
    await refused(invalid, queue.add(1, wrong({ delayMs: at })));
  },
};
