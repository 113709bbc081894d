/**
 * The fixed contents of every store: each kind of record that a build writes, through the public
 * API alone. One build runs `fill`, the other one `verifyContents`. The packs in `folders` have
 * these contents, so a change here means writing all of them anew.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import type { SagaDefinition, Themis, Transaction } from '../../src/index.ts';

export type Database = Themis<string, Buffer>;

/** The version of a key at the time of `fill`, which conditional writes rely on. */
export type Versions = Readonly<Record<string, number>>;

const expiresMs = Date.UTC(2090, 0, 1);
const smallCount = 200;
/** In the log; on the devices of a plain store; on the devices of several nodes. */
const largeLengths = [60_000, 300_000, 1_500_000];
/** Values repeat themselves, which keeps the packs small. A prime, so that blocks differ. */
const periodBytes = 251;

/** Incompressible bytes that depend on the key alone. */
export function bytesOf(key: string, length: number): Buffer {
  return createHash('shake256', { outputLength: length }).update(key).digest();
}

function entry(key: string, length: number): [string, Buffer] {
  return [key, Buffer.alloc(length, bytesOf(key, Math.min(length, periodBytes) || 1))];
}

const small = Array.from({ length: smallCount }, (_, i) => entry(`fixed/small/${i}`, i % 150));
const deleted = small.filter((_, i) => i % 5 === 0).map(([key]) => key);
const large = largeLengths.flatMap((length) => {
  return ['coded', 'mirrored'].map((prefix) => entry(`fixed/${prefix}/${length}`, length));
});
large.push(['fixed/incompressible', bytesOf('incompressible', 66_000)]);
const streamed = entry('fixed/streamed', 2_200_000);
const expiring = entry('fixed/expiring', 20);
const replaced = entry('fixed/replaced', 30);
const lasting = new Map([...small, ...large, streamed, replaced]);
for (const key of deleted) lasting.delete(key);

const user = { name: 'Zoë', langs: ['日本語'] };
const usersOf = (db: Database) => {
  return db.sublevel<string, typeof user>('users', { valueEncoding: 'json' });
};

export async function fill(db: Database): Promise<Versions> {
  await fillLasting(db);
  await db.put(...expiring, { expiresMs });
  await db.put('fixed/expired', Buffer.from('gone'), { ttlMs: 1 });
  return versionsOf(db);
}

/** The part of `fill` that needs no expiry, no versions and no batch over shards. */
export async function fillLasting(db: Database): Promise<void> {
  await Promise.all(small.map(([key, value]) => db.put(key, value)));
  for (const [key, value] of large) await db.put(key, value);
  await db.putStream(streamed[0], partsOf(streamed[1]));
  await Promise.all(deleted.map((key) => db.del(key)));
  await db.put(...entry(replaced[0], 200_000));
  await db.put(...replaced);
  for (const i of [1, 2, 3]) await db.put(`fixed/cleared/${i}`, Buffer.from('gone'));
  await db.clear({ gte: 'fixed/cleared/', lt: 'fixed/cleared0' });
  await usersOf(db).put('zoe', user);
}

async function* partsOf(value: Buffer): AsyncIterable<Buffer> {
  for (let at = 0; at < value.length; at += 100_000) yield value.subarray(at, at + 100_000);
}

async function versionsOf(db: Database): Promise<Versions> {
  const versions: Record<string, number> = {};
  for (const [key] of [replaced, expiring, streamed]) {
    versions[key] = (await db.getEntry(key))?.version ?? -1;
  }
  return versions;
}

/** `versions` is null for a copy, whose entries have versions of their own. */
export async function verifyContents(db: Database, versions: Versions | null): Promise<void> {
  await verifyValues(db, new Map([...lasting, expiring]));
  assert.equal((await db.getEntry(expiring[0]))?.expiresMs, expiresMs);
  if (versions !== null) assert.deepEqual(await versionsOf(db), versions);
}

export function verifyLasting(db: Database): Promise<void> {
  return verifyValues(db, lasting);
}

async function verifyValues(db: Database, expected: ReadonlyMap<string, Buffer>): Promise<void> {
  const scanned = new Map(await db.iterator({ gte: 'fixed/', lt: 'fixed0' }).all());
  const keys = [...expected.keys()];
  const unexpected = [...scanned.keys()].filter((key) => !expected.has(key));
  assert.deepEqual(unexpected, [], 'deleted keys are back');
  const values = await db.getMany(keys);
  const wrong = [...expected].filter(([key, value], i) => {
    return !(scanned.get(key)?.equals(value) && values[i]?.equals(value));
  });
  assert.equal(wrong.length, 0, `${wrong.length} values are missing or wrong: ${wrong[0]?.[0]}`);
  const parts: Uint8Array[] = [];
  for await (const part of db.getStream(streamed[0])) parts.push(part);
  assert.ok(Buffer.concat(parts).equals(streamed[1]), 'the streamed value differs');
  assert.deepEqual(await usersOf(db).iterator().all(), [['zoe', user]]);
}

type Order = SagaDefinition<unknown, Record<string, unknown>, Transaction<string, Buffer>>;

/** Each saga counts the effects of its first step under `saga/<id>`; `ship` decides its end. */
function order(ship: (id: string) => Promise<string>): Order {
  const add = (amount: number): Order['steps'][number]['run'] => {
    return ({ id, transaction }) => {
      return transaction(async (tx) => {
        const count = Number((await tx.get(`saga/${id}`)) ?? 0) + amount;
        await tx.put(`saga/${id}`, Buffer.from(String(count)));
        return count;
      });
    };
  };
  return {
    steps: [
      { name: 'reserve', run: add(1), compensate: add(-1) },
      { name: 'ship', run: ({ id }) => ship(id), timeoutMs: 3_600_000, attemptsMax: 2 },
    ],
  };
}

const input = { count: 2 };

/** Leaves one saga completed, one compensated, and one inside its second step. */
export async function startSagas(db: Database): Promise<void> {
  let reached: () => void;
  const blocked = new Promise<void>((resolve) => {
    reached = resolve;
  });
  const ship = async (id: string): Promise<string> => {
    if (id === 'completed') return 'at once';
    if (id === 'compensated') throw new Error('no driver');
    reached();
    return new Promise(() => undefined);
  };
  db.registerSaga('order', order(ship));
  await db.saga('order', input, { id: 'completed' });
  await assert.rejects(db.saga('order', input, { id: 'compensated' }), compensated);
  await Promise.race([blocked, db.saga('order', input, { id: 'unfinished' })]);
}

const compensated = { code: 'THEMIS_SAGA_COMPENSATED' };

/** Ended sagas keep their outcome, the unfinished one resumes, and no step takes effect twice. */
export async function finishSagas(db: Database): Promise<void> {
  const { step, input: stored, results } = (await db.sagas.get('unfinished')) ?? {};
  assert.deepEqual([step, stored, results], ['ship', input, { reserve: 1 }]);
  db.registerSaga(
    'order',
    order(async () => 'later'),
  );
  const outcome = (id: string) => db.saga('order', input, { id });
  assert.deepEqual(await outcome('completed'), { reserve: 1, ship: 'at once' });
  await assert.rejects(outcome('compensated'), compensated);
  assert.deepEqual(await outcome('unfinished'), { reserve: 1, ship: 'later' });
  const counts = await db.getMany(['saga/completed', 'saga/compensated', 'saga/unfinished']);
  assert.deepEqual(counts.map(String), ['1', '0', '1']);
}
