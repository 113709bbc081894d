/** Reads that decode strings without Buffers equal those that decode Buffers. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, Themis } from '../../../src/index.ts';
import * as fc from '../../fixtures/properties.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const small = { segmentBytes: 1 << 20 };
const asBuffers = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
const keyOf = (number: number): string => `k${String(number).padStart(2, '0')}`;

async function collect<T>(entries: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const entry of entries) all.push(entry);
  return all;
}

/** Twenty keys, applied to the state and cached. */
async function filled(db: Themis): Promise<Themis> {
  const keys = Array.from({ length: 20 }, (_, at) => keyOf(at));
  await db.batch(keys.map((key, at) => ({ type: 'put', key, value: String(at) })));
  await db.keys().all();
  await db.getMany(keys);
  return db;
}

test('any bytes are read as the string of their Buffer, by every kind of read', async () => {
  const db = await open(temporaryFolder(), small);
  const sublevel = db.sublevel('s');
  const bytes = fc.oneof(
    fc.string({ unit: 'binary' }).map((text) => Buffer.from(text)),
    fc.array(fc.constantFrom(0, 0x61, 0xc3, 0xa9, 0xfe, 0xff), { maxLength: 6 }).map(Buffer.from),
  );
  const put = fc.record({ key: bytes, value: bytes, ttlMs: fc.constantFrom(undefined, 1e9) });
  const read = { reverse: fc.boolean(), limit: fc.integer({ min: -1, max: 30 }) };
  const step = fc.record({ puts: fc.array(put), isNested: fc.boolean(), ...read });
  const property = fc.property(step, async ({ puts, isNested, ...range }) => {
    const level = (isNested ? sublevel : db) as Themis;
    await level.batch(
      puts.map((one) => ({ type: 'put', ...one }) as const),
      asBuffers,
    );
    const stored = await level.iterator({ ...range, ...asBuffers }).all();
    const expected = stored.map((entry) => entry.map(String));
    assert.equal(await level.iterator(range).all(), expected);
    assert.equal(await collect(level.iterator(range)), expected);
    assert.equal(
      [await level.keys(range).all(), await level.values(range).all()],
      [0, 1].map((part) => expected.map((entry) => entry[part])),
    );
    for (const key of puts.map((one) => String(one.key))) {
      const value = await level.get(key, { valueEncoding: 'buffer' });
      assert.is(await level.get(key), value?.toString());
    }
  });
  await fc.assert(property, { numRuns: 60 });
  await db.close();
});

test('a cached get sees the newest write, and reports a value that is no JSON', async () => {
  const db = await open(temporaryFolder(), { ...small, valueEncoding: 'json' });
  for (const value of [{ a: 1 }, { a: 2 }, 0, false]) {
    await db.put('k', value);
    assert.equal(await db.get('k'), value);
    await db.keys().all();
    assert.equal([await db.get('k'), await db.get('k')], [value, value]);
  }
  await db.put('k', '{', { valueEncoding: 'utf8' });
  await db.keys().all();
  for (let i = 0; i < 2; i++) {
    assert.is(await db.get('k').catch(({ code }) => code), 'LEVEL_DECODE_ERROR');
  }
  await db.close();
});

test("an application's encoding of views gets bytes, also under the name json", async () => {
  const valueEncoding = {
    name: 'json',
    format: 'view',
    encode: (value: string) => new TextEncoder().encode(value),
    decode: (bytes: Uint8Array) => new TextDecoder().decode(bytes),
  } as const;
  const db = await filled(new Themis(temporaryFolder(), { ...small, valueEncoding }));
  assert.equal([await db.get('k01'), await db.values({ limit: 1 }).all()], ['1', ['0']]);
  await db.close();
});

test('for await obeys what its body does to the iterator', async () => {
  const db = await filled(await open(temporaryFolder(), small));
  const opened = () => {
    const [controller, snapshot] = [new AbortController(), db.snapshot()];
    const iterator = db.iterator({ limit: 8, signal: controller.signal, snapshot });
    return { controller, snapshot, iterator };
  };
  const cases: [(reader: ReturnType<typeof opened>) => unknown, string, number][] = [
    [() => undefined, '0 1 2 3 4 5 6 7', 8],
    [({ iterator }) => iterator.seek('k10'), '0 1 2 10 11 12 13 14', 8],
    [({ iterator }) => iterator.next(), '0 1 2 4 5 6 7', 8],
    [({ iterator }) => iterator.nextv(100), '0 1 2', 8],
    [({ iterator }) => iterator.all(), '0 1 2 LEVEL_ITERATOR_NOT_OPEN', 8],
    [({ iterator }) => iterator.close(), '0 1 2 LEVEL_ITERATOR_NOT_OPEN', 3],
    [({ controller }) => controller.abort(), '0 1 2 LEVEL_ABORTED', 3],
    [({ snapshot }) => snapshot.close(), '0 1 2 LEVEL_SNAPSHOT_NOT_OPEN', 3],
  ];
  for (const [interfere, expected, count] of cases) {
    const reader = opened();
    const seen: unknown[] = [];
    try {
      for await (const [, value] of reader.iterator) {
        if (seen.push(value) === 3) await interfere(reader);
      }
    } catch (error) {
      seen.push((error as { code: string }).code);
    }
    assert.equal([seen.join(' '), reader.iterator.count], [expected, count]);
  }
  await db.close();
});

test('a break closes the iterator, also at a prefetched first entry', async () => {
  const db = await filled(await open(temporaryFolder(), small));
  const iterator = db.iterator({ limit: 8 });
  await iterator.next();
  for await (const _ of iterator) break;
  assert.is(await iterator.next().catch(({ code }) => code), 'LEVEL_ITERATOR_NOT_OPEN');
  await db.close();
});

test.run();
