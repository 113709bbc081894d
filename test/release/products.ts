/** A collection with fixed contents: each type of field and each kind of index that 0.3.0 has. */
import assert from 'node:assert/strict';
import { bytesOf, type Database } from './contents.ts';

function product(id: number) {
  return {
    id,
    code: `code-${id}`,
    maker: `maker-${id % 3}`,
    added: new Date(Date.UTC(2020, 0, 1 + id)),
    tags: id % 2 === 0 ? ['all', 'even'] : ['all'],
    cents: 2n ** 70n + BigInt(id),
    picture: bytesOf(`picture-${id}`, id),
    sizes: new Set([id, 0.5]),
    names: new Map([['ja', '\ufeff日本語']]),
    box: { grams: id, note: null },
  };
}

type Product = ReturnType<typeof product>;

const written = Array.from({ length: 30 }, (_, id) => product(id));
const ids = { deleted: 4, updated: 5, expired: 100, later: 101 };
const maker = 'maker-1';
const expected = written
  .filter(({ id }) => id !== ids.deleted)
  .map((one) => (one.id === ids.updated ? { ...one, maker } : one));
const newestOfMaker = expected.filter((one) => one.maker === maker).reverse();
const firstPage = { prefix: [maker], reverse: true, limit: 4 } as const;

const definition = {
  key: ['id'],
  indexes: {
    byCode: { fields: ['code'], unique: true },
    byMaker: ['maker', 'added'],
    byTag: ['tags'],
  },
} as const;

const openProducts = (db: Database) => db.collection<Product>('products', definition);

export async function fillProducts(db: Database): Promise<void> {
  const products = await openProducts(db);
  await products.put(product(ids.expired), { ttlMs: 1 });
  await products.putMany(written);
  await products.del([ids.deleted]);
  await products.update([ids.updated], (one) => ({ ...one, maker }));
}

export async function verifyProducts(db: Database): Promise<void> {
  const products = await openProducts(db);
  assert.deepEqual((await products.page()).records, expected);
  assert.deepEqual(await products.by('byCode').get(['code-7']), product(7));
  const even = expected.filter(({ tags }) => tags.includes('even'));
  assert.equal(await products.by('byTag').count({ prefix: ['even'] }), even.length);
  await readSecondPage(db, await readFirstPage(db));
  const duplicate = products.put({ ...product(ids.later), code: 'code-7' });
  await assert.rejects(duplicate, { code: 'THEMIS_UNIQUE_CONFLICT' });
}

/** Returns the cursor, which a browser may keep across an upgrade. */
export async function readFirstPage(db: Database): Promise<string> {
  const { records, cursor } = await (await openProducts(db)).by('byMaker').page(firstPage);
  assert.deepEqual(records, newestOfMaker.slice(0, firstPage.limit));
  assert.ok(typeof cursor === 'string');
  return cursor;
}

export async function readSecondPage(db: Database, cursor: string): Promise<void> {
  const { records } = await (await openProducts(db)).by('byMaker').page({ ...firstPage, cursor });
  assert.deepEqual(records, newestOfMaker.slice(firstPage.limit, 2 * firstPage.limit));
}
