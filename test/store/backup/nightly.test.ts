/** Backups that are updated night after night: their size, changes of the store, and its lineage. */
// long: it makes some hundred backups
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import {
  cpSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import {
  backUpStoppedNode,
  open,
  restore,
  storeOf,
  type Themis,
} from '../../../src/api/database/index.ts';
import { backupPorts } from '../../../src/api/database/open-any-store.ts';
import { codeOf, KiB, MiB, must, ThemisError } from '../../../src/runtime/base/index.ts';
import type { ThemisOptions } from '../../../src/runtime/config/index.ts';
import { folderBytes } from '../../../src/runtime/io/index.ts';
import { type BackupPorts, backUp } from '../../../src/store/backup/index.ts';
import { joinedStores, lineageKey } from '../../../src/store/backup/lineage.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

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

function removeLines(backup: string, pattern: RegExp): void {
  const lines = readFileSync(join(backup, 'backup'), 'utf8').split('\n');
  writeFileSync(join(backup, 'backup'), lines.filter((line) => !pattern.test(line)).join('\n'));
}

/** Gives the file `backup` the lines that 0.4.0 wrote. */
function asOf040(backup: string): void {
  removeLines(backup, /^\{"(lineage|liveBytes|source)"/);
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
    // A backup that names no store spares a restore for each night.
    removeLines(backup, /^\{"(lineage|store)"/);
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

test('a store replaces only the backups of its own past', async () => {
  const [[shop, shopBackup], [blog, monday]] = [await storeWithBackup(), await storeWithBackup()];
  const [tuesday, wednesday] = [folder(), folder()];
  for (const backup of [tuesday, wednesday]) {
    await blog.put('post', randomBytes(8));
    await blog.backup(backup);
  }
  const child = await restored(tuesday, { replicas: 3, durability: 'sync' });
  for (const backup of [wednesday, shopBackup]) await assertRefused(child, backup);
  await child.put('post', randomBytes(8));
  await blog.close();
  const away = `${mkdtempSync(`${blog.location}-away`)}/blog`;
  renameSync(blog.location, away);
  await child.backup(monday);
  const former = await opened(away);
  for (const db of [shop, former]) await assertRefused(db, monday);
  await Promise.all([former.close(), child.close()]);
  const [grandchild, sibling] = [await restored(child.location), await restored(wednesday)];
  await assertRefused(grandchild, wednesday);
  await assertRefused(sibling, monday);
  await grandchild.backup(monday);
  for (const backup of [tuesday, wednesday]) await sibling.backup(backup);
  await Promise.all([shop, grandchild, sibling].map((db) => db.close()));
});

test('the backup of a backup goes on after a rewrite, and after a restore', async () => {
  const [[db, nightly], offsite] = [await storeWithBackup(), folder()];
  for (let night = 0; night < 2; night++) {
    asOf040(nightly);
    await db.put('post', randomBytes(8));
    await db.backup(nightly);
    const copy = await open(nightly, { readOnly: true });
    await copy.backup(offsite).finally(() => copy.close());
  }
  const heir = await restored(nightly);
  await assertRefused(heir, offsite);
  await db.close();
  rmSync(db.location, { recursive: true });
  await heir.backup(offsite);
  await heir.close();
});

test('an older copy of a store or a node spares a backup that has one more write', async () => {
  const [location, stale, backup] = [folder(), folder(), folder()];
  const options = { replicas: 3, shards: 1, durability: 'sync' } as const;
  await (await opened(location, options)).close();
  cpSync(location, stale, { recursive: true });
  let db = await opened(location, options);
  await db.put('new', randomBytes(8));
  await db.backup(backup).finally(() => db.close());
  const refusal = { code: 'THEMIS_FOLDER_INVALID', message: /writes that this store lacks/ };
  await assert.rejects(backUpStoppedNode(join(stale, 'node-3'), backup, {}), refusal);
  db = await open<string, Buffer>(stale, { readOnly: true });
  await assert.rejects(db.backup(backup), refusal).finally(() => db.close());
  // A read-only open logs its elections in a scratch copy, which must not get ahead of the store.
  for (let night = 0; night < 2; night++) {
    db = await open<string, Buffer>(location, { readOnly: true });
    await db.backup(backup).finally(() => db.close());
  }
  db = await opened(location, options);
  await db.backup(backup).finally(() => db.close());
});

test('a new backup has no erased value from an interrupted one', async () => {
  const [db, backup] = [await opened(folder()), folder()];
  await putAll(db, 'key', 100, () => randomBytes(10 * KiB));
  const secret = randomBytes(300);
  await db.put('ada', secret);
  const holders = () => {
    return readdirSync(backup, { recursive: true })
      .map((name) => join(backup, `${name}`))
      .filter(
        (file) => statSync(file).isFile() && readFileSync(file).includes(secret.subarray(99, 130)),
      );
  };
  await db.backup(backup);
  assert.notDeepEqual(holders(), []);
  await backUpFailing(db, backup, 'store 2', new ThemisError('THEMIS_IO', 'It fails.'));
  await db.del('ada');
  rmSync(backup, { recursive: true });
  await db.backup(backup);
  assert.deepEqual(holders(), []);
  await assertCopy(backup, db);
  await db.close();
});

test('stores and backups of 0.4.0 go on, and are protected after one update', async () => {
  const [[shop, shopBackup], [blog, backup]] = [await storeWithBackup(), await storeWithBackup()];
  const unrecorded = await restored(backup);
  await storeOf(unrecorded).write([{ type: 'del', key: lineageKey }]);
  await assertRefused(unrecorded, shopBackup);
  await unrecorded.close();
  asOf040(backup);
  await assertRefused(shop, backup);
  const moved = await restored(unrecorded.location);
  await moved.backup(backup);
  await assertRefused(blog, backup);
  await Promise.all([shop, blog, moved].map((db) => db.close()));
});

test('a long lineage keeps its newest ids and its oldest', () => {
  const ids = Array.from({ length: 100 }, (_, at) => ({ id: `${at}`, position: [at] }));
  assert.deepEqual(joinedStores(ids.slice(0, 70), ids), [...ids.slice(0, 63), ids[99]]);
});

test.run();
