/** Themis as a Level: the options and paths that reach the store, and the keys of reads. */
import { resolve } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Themis } from '../../../src/api/database/themis.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import type { ThemisOptions, ValidatedOptions } from '../../../src/runtime/config/index.ts';
import type { OpenStore } from '../../../src/store/contract/public-store.ts';
import { type Machine, newMachine, openOn } from '../../crash/memory-machine.ts';
import { hasCode } from '../../fixtures/failures.ts';

/** A database over a machine in memory; the options that reached the store are kept. */
function themisOn<K = string, V = string>(machine: Machine, options: ThemisOptions = {}) {
  const seen: ValidatedOptions[] = [];
  const db = new Themis<K, V>('/data', options, async (validated) => {
    seen.push(validated);
    return (await openOn(machine)).store;
  });
  return { db, seen };
}

const neverOpens: OpenStore = () =>
  Promise.reject(new ThemisError('THEMIS_CLOSED', 'this one is not opened'));

test('the store gets checked options, and those of the open call', async () => {
  const { db, seen } = themisOn(newMachine(), { segmentBytes: 1 << 20, durability: 'buffered' });
  await db.open({ errorIfExists: true });
  const [options] = seen;
  assert.is(options?.location, '/data');
  assert.is(options?.segmentBytes, 1 << 20);
  assert.is(options?.durability, 'buffered');
  assert.is(options?.createIfMissing, true);
  assert.is(options?.errorIfExists, true);
  await db.close();
});

test('options of hooks pass, wrong values and misspelled names do not', () => {
  const hooks: Record<string, unknown> = {
    somethingOfAPlugin: 1,
    cacheSize: 1,
    storeEncoding: 'view',
  };
  assert.is(new Themis('/data', hooks, neverOpens).location, '/data');
  const mistakes: object[] = [{ segmentBytes: 'large' }, { readonly: true }, { encoding: 'json' }];
  for (const wrong of mistakes) {
    assert.throws(() => new Themis('/data', wrong, neverOpens), hasCode('THEMIS_CONFIG_INVALID'));
  }
});

test('a location is one whole path from the beginning', () => {
  assert.is(new Themis('some/folder', {}, neverOpens).location, resolve('some/folder'));
});

test('devices are whole paths as well: the store remembers them', async () => {
  const { db, seen } = themisOn(newMachine(), { devices: ['a', '/b/'], spares: ['../c'] });
  await db.open();
  assert.equal(seen[0]?.devices, [resolve('a'), '/b']);
  assert.equal(seen[0]?.spares, [resolve('../c')]);
  await db.close();
});

test('a read has the key of its call, though its bytes change before the answer', async () => {
  const machine = newMachine();
  const bytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
  const filled = themisOn<Uint8Array, Uint8Array>(machine, bytes).db;
  for (const name of [1, 2]) await filled.put(Buffer.of(name), Buffer.of(10 * name));
  await filled.close();
  const reads: Record<string, (db: typeof filled, key: Buffer) => Promise<unknown>> = {
    get: (db, key) => db.get(key),
    getMany: (db, key) => db.getMany([key]),
    has: (db, key) => db.has(key),
    hasMany: (db, key) => db.hasMany([key]),
    stat: async (db, key) => (await db.stat(key))?.bytes,
    getStream: (db, key) => db.getStream(key).toArray(),
    iterator: (db, key) => db.values({ gte: key, lte: key }).all(),
  };
  const found: Record<string, unknown> = {};
  for (const [name, read] of Object.entries(reads)) {
    // Opened again, so that no cache answers within the call.
    const { db } = themisOn<Uint8Array, Uint8Array>(machine, bytes);
    await db.open();
    const key = Buffer.of(1);
    const first = read(db, key);
    key[0] = 2;
    const second = read(db, key);
    key[0] = 3;
    found[name] = await Promise.all([first, second]);
    await db.close();
  }
  const [one, two] = [Buffer.of(10), Buffer.of(20)];
  assert.equal(found, {
    get: [one, two],
    getMany: [[one], [two]],
    has: [true, true],
    hasMany: [[true], [true]],
    stat: [1, 1],
    getStream: [[one], [two]],
    iterator: [[one], [two]],
  });
});

test('a batch of nothing writes nothing', async () => {
  const { db } = themisOn(newMachine());
  await db.open();
  const before = (await db.info()).committedIndex;
  await db.batch([]);
  assert.is((await db.info()).committedIndex, before);
  await db.close();
});

test.run();
