/** What a release does to a store until it is killed, and the checks of all that it has left. */
import assert from 'node:assert/strict';
import { promisify } from 'node:util';
import type { openQueue } from '../../../src/modules/queue/index.ts';
import type { sessionStore } from '../../../src/modules/session/index.ts';
import {
  bytesOf,
  type Database,
  fill,
  fillLasting,
  finishSagas,
  startSagas,
  type Versions,
  verifyContents,
  verifyLasting,
} from '../contents.ts';
import { blockJob, claimMs, finishJobs, leaveJobs, takeOverJob } from '../jobs.ts';
import { type Ledger, verifyLedger } from '../load.ts';
import { openOrders } from '../orders.ts';
import { fillProducts, readFirstPage, readSecondPage, verifyProducts } from '../products.ts';
import type { Features } from './catalog.ts';

export interface Modules {
  readonly openQueue: typeof openQueue;
  readonly sessionStore: typeof sessionStore;
}

/** An open store, with what its writer could store. `modules` is null if that had none. */
export interface Subject {
  readonly db: Database;
  readonly features: Features;
  readonly modules: Modules | null;
}

/** What the release has told its program. */
export interface Facts {
  versions?: Versions;
  cursor?: string;
  leaseToken?: number;
  watchPosition?: string;
  bulkCount?: number;
  /** The load that ended before the backup, and the one during which the release was killed. */
  early?: Ledger;
  late?: Ledger;
}

const session = { cookie: { originalMaxAge: null, expires: '2090-01-01T00:00:00.000Z' }, id: 7 };
const notes = { key: ['id'] } as const;
const migratedNotes = { ...notes, migrations: { 1: { defaults: { stars: 0 } } } };
const leaseOptions = { ttlMs: 2_000 };
const watched = { gte: 'watched', lte: 'watched' };

export async function writeContents({ db, features, modules }: Subject, facts: Facts) {
  if (features.has('versions')) facts.versions = await fill(db);
  else await fillLasting(db);
  if (features.has('sagas')) await startSagas(db);
  if (modules === null) return;
  await fillProducts(db);
  facts.cursor = await readFirstPage(db);
  await leaveJobs(modules.openQueue(db, 'mails', { attemptsMax: 1 }));
  await blockJob(modules.openQueue(db, 'reports', { claimMs }));
  await promisify<string, object, unknown>(modules.sessionStore(db).set)('visitor', session);
  if (!features.has('migrations')) return;
  await (await db.collection('notes', notes)).put({ id: 1 });
  await (await db.collection('notes', migratedNotes)).put({ id: 2, stars: 5 });
}

/** Only reads. `versions` is null for a copy. */
export async function verifyValues({ db, features }: Subject, versions: Versions | null) {
  await (features.has('versions') ? verifyContents(db, versions) : verifyLasting(db));
}

/** Compares the records of the modules and of the load, and ends the work that was left. */
export async function verifyWork(subject: Subject, ledger: Ledger = {}): Promise<void> {
  const { db, features, modules } = subject;
  if (features.has('sagas')) await finishSagas(db);
  await verifyLedger(db, modules && (await openOrders(db, modules.openQueue)), ledger);
  if (modules === null) return;
  await verifyProducts(db);
  await finishJobs(modules.openQueue(db, 'mails'));
  await takeOverJob(modules.openQueue(db, 'reports', { claimMs }));
  assert.deepEqual(await promisify(modules.sessionStore(db).get)('visitor'), session);
  if (!features.has('migrations')) return;
  const { records } = await (await db.collection('notes', migratedNotes)).page();
  assert.deepEqual(records, [
    { id: 1, stars: 0 },
    { id: 2, stars: 5 },
  ]);
}

/** Takes what a program may keep outside the store. */
export async function takeHandles({ db, features }: Subject, facts: Facts): Promise<void> {
  if (features.has('leases and positions')) {
    facts.leaseToken = (await db.lease('job', leaseOptions)).token;
    const watch = db.watch(watched);
    facts.watchPosition = await watch.started();
    await watch.close();
  }
  await db.put('watched', Buffer.from('seen'));
}

/** A cursor and a position of a watch stay valid, and the tokens of a lease go on rising. */
export async function verifyHandles(db: Database, facts: Facts): Promise<void> {
  const { cursor, leaseToken, watchPosition } = facts;
  assert.equal(String(await db.get('watched')), 'seen');
  if (watchPosition !== undefined) {
    const watch = db.watch({ ...watched, since: watchPosition });
    const changes = (await watch.next()).value?.changes.map(({ type, key }) => [type, key]);
    assert.deepEqual(changes, [['put', 'watched']]);
    await watch.close();
  }
  if (cursor !== undefined) await readSecondPage(db, cursor);
  if (leaseToken === undefined) return;
  const lease = await db.lease('job', leaseOptions);
  assert.ok(lease.token > leaseToken);
  await lease.release();
  const stale = db.put('leased', Buffer.from('x'), { lease: { name: 'job', token: leaseToken } });
  await assert.rejects(stale, { code: 'THEMIS_FENCED' });
}

const noise = bytesOf('bulk', 8_000);

/** Each value fills a block of a table, so only the pack can compress it. */
export function bulkEntry(number: number): [string, Buffer] {
  const key = `bulk/${String(number).padStart(5, '0')}`;
  return [key, Buffer.concat([Buffer.from(key), noise])];
}

export async function verifyBulk(db: Database, { bulkCount = 0 }: Facts): Promise<void> {
  const expected = Array.from({ length: bulkCount }, (_, number) => bulkEntry(number));
  assert.deepEqual(await db.iterator({ gte: 'bulk/', lt: 'bulk0' }).all(), expected);
}
