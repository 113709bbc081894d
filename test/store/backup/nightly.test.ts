/** Backups that are updated night after night: their size, changes of the store, and its lineage. */
// long: it makes some hundred backups
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import { open, restore, storeOf, type Themis } from '../../../src/api/database/index.js';
import { backupPorts } from '../../../src/api/database/open-any-store.js';
import { codeOf, KiB, MiB, must, ThemisError } from '../../../src/runtime/base/index.js';
import type { ThemisOptions } from '../../../src/runtime/config/index.js';
import { folderBytes } from '../../../src/runtime/io/index.js';
import { type BackupPorts, backUp } from '../../../src/store/backup/index.js';
import { joinedIds, lineageKey } from '../../../src/store/backup/lineage.js';
import { temporaryFolder } from '../../fixtures/temporary-folder.js';

const root = temporaryFolder();
const small = { valueEncoding: 'buffer', durability: 'buffered', segmentBytes: 4 * MiB } as const;
let folders = 0;

function folder(): string {
  return join(root, `f${folders++}`);
}

function opened(location: string, options: ThemisOptions = {}): Promise<Themis<string, Buffer>> {
  return open<string, Buffer>(location, { ...small, ...options });
}

async function assertCopy(backup: string, db: Themis<string, Buffer>): Promise<void> {
  const copy = await open<string, Buffer>(backup, { readOnly: true, valueEncoding: 'buffer' });
  const found = await copy.iterator().all();
  await copy.close();
  const expected = await db.iterator().all();
  assert.deepEqual(
    found.map(([key]) => key),
    expected.map(([key]) => key),
  );
  assert.ok(found.every(([, value], at) => expected[at]?.[1].equals(value)));
}

function putAll(db: Themis<string, Buffer>, prefix: string, count: number, value: () => Buffer) {
  return Promise.all(Array.from({ length: count }, (_, at) => db.put(`${prefix}:${at}`, value())));
}

/** Gives the file `backup` the lines that 0.4.0 wrote. */
function asOf040(backup: string): void {
  const lines = readFileSync(join(backup, 'backup'), 'utf8').split('\n');
  const known = lines.filter((line) => !/^\{"(lineage|liveBytes)"/.test(line));
  writeFileSync(join(backup, 'backup'), known.join('\n'));
}

type Day = (db: Themis<string, Buffer>, day: number) => Promise<unknown>;

function rolling(days: number, count: number, bytes: number): Day {
  return async (db, day) => {
    await putAll(db, `day${day}`, count, () => randomBytes(bytes));
    await db.clear({ prefix: `day${day - days}:` });
  };
}

const histories: Record<string, readonly [Day, ThemisOptions?]> = {
  'one day is kept': [rolling(1, 300, 10 * KiB)],
  'two days are kept, without the addon': [rolling(2, 100, 10 * KiB), { kernel: 'portable' }],
  'large values of one day are kept': [rolling(1, 8, 100 * KiB)],
  'a third of the values is replaced': [
    (db, day) => putAll(db, 'key', day === 0 ? 300 : 100, () => randomBytes(10 * KiB)),
  ],
  'only values that compress well stay': [
    async (db, day) => {
      await putAll(db, `zeros${day}`, 500, () => Buffer.alloc(10 * KiB));
      if (day === 0) await putAll(db, 'noise', 300, () => randomBytes(10 * KiB));
      if (day === 2) await db.clear({ prefix: 'noise' });
    },
  ],
};

for (const [name, [live, options]] of Object.entries(histories)) {
  test(`an updated backup stays within twice a fresh one: ${name}`, async () => {
    const [db, nightly] = [await opened(folder(), options), folder()];
    for (let day = 0; day < 4; day++) {
      await live(db, day);
      const fresh = folder();
      await Promise.all([db.backup(nightly), db.backup(fresh)]);
      const [updatedBytes, freshBytes] = [await folderBytes(nightly), await folderBytes(fresh)];
      assert.ok(updatedBytes <= 2 * freshBytes, `day ${day}: ${updatedBytes} for ${freshBytes}`);
      rmSync(fresh, { recursive: true });
    }
    await assertCopy(nightly, db);
    assert.equal((await db.backup(nightly)).written, 0, 'large values are still recognized');
    await db.close();
  });
}

test('the fixed costs of a small backup stay below 1 MiB after its store is emptied', async () => {
  const [db, nightly, fresh] = [await opened(folder()), folder(), folder()];
  await db.put('large', Buffer.alloc(65 * KiB));
  await db.put('small', Buffer.alloc(1));
  await db.backup(nightly);
  await db.clear();
  await Promise.all([db.backup(nightly), db.backup(fresh)]).finally(() => db.close());
  const [updatedBytes, freshBytes] = [await folderBytes(nightly), await folderBytes(fresh)];
  assert.ok(updatedBytes <= 2 * freshBytes + MiB, `${updatedBytes} for ${freshBytes}`);
});

test('a small change rewrites no backup, except one of 0.4.0, whose waste is unknown', async () => {
  const [db, nightly] = [await opened(folder()), folder()];
  await putAll(db, 'key', 300, () => randomBytes(10 * KiB));
  await db.backup(nightly);
  const isRewritten = async (): Promise<boolean> => {
    const before = readFileSync(join(nightly, 'identity'));
    await db.put('key:1', randomBytes(KiB));
    assert.equal((await db.backup(nightly)).written, 1);
    return !before.equals(readFileSync(join(nightly, 'identity')));
  };
  assert.equal(await isRewritten(), false);
  asOf040(nightly);
  assert.deepEqual([await isRewritten(), await isRewritten()], [true, false]);
  await db.close();
});

/** Backs up with a failure at the nth open of the store of this name in the work folder. */
function backUpFailing(db: Themis<string, Buffer>, to: string, open: string, error: ThemisError) {
  const real = backupPorts();
  const opens: string[] = [];
  const openStore: BackupPorts['openStore'] = (options, use) => {
    opens.push(options.location);
    const nth = opens.filter((location) => location === options.location).length;
    const fails = `${options.location} ${nth}`.endsWith(open);
    return fails ? Promise.reject(error) : real.openStore(options, use);
  };
  const source = { store: storeOf(db), location: db.location };
  return backUp({ ...real, openStore }, source, { folder: to, options: {} }, {}).catch(codeOf);
}

for (const [open, code, isUpdated] of [
  ['store 2', 'THEMIS_IO', false],
  ['rewritten 2', 'THEMIS_IO', false],
  ['rewritten 2', 'THEMIS_DISK_FULL', true],
] as const) {
  test(`the next night frees the space after ${code} at the open of ${open}`, async () => {
    const [db, nightly] = [await opened(folder()), folder()];
    await putAll(db, 'key', 300, () => randomBytes(10 * KiB));
    const { entries } = await db.backup(nightly);
    await db.clear();
    const outcome = await backUpFailing(db, nightly, open, new ThemisError(code, 'It fails.'));
    assert.equal(typeof outcome === 'object', isUpdated);
    assert.equal((await restore(nightly, folder())).entries, isUpdated ? 0 : entries);
    await db.backup(nightly);
    assert.ok((await folderBytes(nightly)) < MiB);
    assert.ok(!existsSync(`${nightly}.themis-new`));
    await db.close();
  });
}

/** Each differs from the others in which values are large, or in how the backup stores them. */
const layouts: Record<string, ThemisOptions> = {
  plain: {},
  'all values large': { inlineBytesMax: 0, redundancy: 'MIRROR:2', kernel: 'portable' },
  'no value large': { inlineBytesMax: MiB, compression: false, shared: true },
  'more fragments': { redundancy: '8+3', redundancyByPrefix: { long: 'NONE' } },
  replicas: { replicas: 3, shards: 2, durability: 'sync' },
};
const lengths = [0, 10, 2 * KiB, 64 * KiB, 64 * KiB + 1, 200 * KiB];

test('a backup goes on from each form and option with each other one', async () => {
  const [original, backup] = [await opened(folder()), folder()];
  for (const bytes of lengths) await original.put(`long${bytes}`, randomBytes(bytes));
  await original.backup(backup);
  await original.close();
  const stores: (readonly [string, Themis<string, Buffer>])[] = [];
  for (const [name, options] of Object.entries(layouts)) {
    const db = await restored(backup, options);
    await db.put('layout', Buffer.from(name));
    stores.push([name, db]);
  }
  // The number of layouts is prime, so each stride visits all, and each pair occurs once.
  const nights = stores.slice(1).flatMap((_, stride) => {
    return stores.map((_, night) => stores[(night * (stride + 1)) % stores.length]);
  });
  for (const [name, db] of [...nights, stores[0]].map((night) => must(night, 'a store'))) {
    await assert.doesNotReject(db.backup(backup), name);
    await assertCopy(backup, db);
  }
  await Promise.all(stores.map(([, db]) => db.close()));
});

test('a backup goes on after its store is reopened with other options', async () => {
  const [location, backup, value] = [folder(), folder(), randomBytes(200 * KiB)];
  for (const options of [...Object.values(layouts), {}]) {
    if (options.replicas !== undefined) continue;
    const db = await opened(location, options);
    for (const bytes of lengths) await db.put(`long${bytes}`, value.subarray(0, bytes));
    await db.backup(backup);
    await assertCopy(backup, db);
    await db.close();
  }
});

async function storeWithBackup(): Promise<readonly [Themis<string, Buffer>, string]> {
  const [db, backup] = [await opened(folder()), folder()];
  await db.put('site', randomBytes(8));
  await db.backup(backup);
  return [db, backup];
}

async function restored(source: string, store: ThemisOptions = {}) {
  const location = folder();
  await restore(source, location, { store: { ...small, ...store, shared: false } });
  return opened(location, store);
}

async function assertRefused(db: Themis<string, Buffer>, backup: string): Promise<void> {
  const { ino } = statSync(backup);
  await assert.rejects(db.backup(backup), { code: 'THEMIS_FOLDER_INVALID' });
  assert.deepEqual([statSync(backup).ino, existsSync(`${backup}.themis-new`)], [ino, false]);
}

test('only the relatives of a store replace its backup', async () => {
  const [[shop, shopBackup], [blog, monday]] = [await storeWithBackup(), await storeWithBackup()];
  const [tuesday, own] = [folder(), folder()];
  await blog.backup(tuesday);
  const child = await restored(monday, { replicas: 3, durability: 'sync' });
  await child.backup(own);
  const [grandchild, sibling] = [await restored(own), await restored(tuesday)];
  await child.close();
  const ofClosedStore = await restored(child.location);
  for (const db of [grandchild, sibling, ofClosedStore, blog]) {
    for (const backup of [monday, own]) await db.backup(backup);
    await assertRefused(db, shopBackup);
  }
  await assertRefused(shop, own);
  await Promise.all([shop, blog, grandchild, sibling, ofClosedStore].map((db) => db.close()));
});

test('stores and backups of 0.4.0 go on, and are protected after one update', async () => {
  const [[shop, shopBackup], [blog, backup]] = [await storeWithBackup(), await storeWithBackup()];
  const unrecorded = await restored(backup);
  await storeOf(unrecorded).write([{ type: 'del', key: lineageKey }]);
  await assertRefused(unrecorded, shopBackup);
  asOf040(backup);
  await assertRefused(shop, backup);
  for (const db of [unrecorded, blog, unrecorded]) await db.backup(backup);
  await Promise.all([shop, blog, unrecorded].map((db) => db.close()));
});

test('a long lineage keeps its newest ids and its oldest', () => {
  const ids = Array.from({ length: 100 }, (_, at) => `${at}`);
  assert.deepEqual(joinedIds(ids.slice(0, 70), ids), [...ids.slice(0, 63), '99']);
});

test.run();
