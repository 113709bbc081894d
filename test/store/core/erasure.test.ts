/** An erasure finds the keys and values that LevelDB's compaction leaves, with and without the addon. */
// own process: it sets the size of tables
import { mkdirSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, type Themis, type ThemisError } from '../../../src/index.ts';
import { KiB } from '../../../src/runtime/base/index.ts';
import { identityName } from '../../../src/storage/device/device-identity.ts';
import { sweepKeysMax } from '../../../src/store/core/commit/expiry-sweeper.ts';
import { testAddon, testKernel } from '../../fixtures/addon.ts';
import { filesWith, markedValue, newMark } from '../../fixtures/stored-bytes.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { withClock } from '../../fixtures/thread-clock.ts';
import { useRealTables, useTinyTables } from '../../fixtures/tiny-tables.ts';

const drop = { history: 'drop' } as const;
const keys = Array.from({ length: 600 }, (_, at) => `key-${String(at).padStart(4, '0')}`);

test.after.each(() => useRealTables());

async function opened(kernel?: 'portable') {
  const [folder, mark] = [temporaryFolder(), newMark()];
  const db = await open<string, Buffer>(folder, { valueEncoding: 'buffer', kernel });
  const traces = () => filesWith(folder, { marks: [mark], blobs: [] });
  return { db, folder, traces, leaving: (bytes = KiB) => markedValue(mark, bytes, 'random') };
}

async function fill(db: Themis<string, Buffer>, value: () => Buffer): Promise<void> {
  await db.batch(keys.map((key) => ({ type: 'put', key, value: value() })));
}

function causesOf(db: Themis<string, Buffer>): Promise<unknown> {
  return db.compactRange(drop).catch(({ hints }: ThemisError) => hints.heldBy);
}

for (const kernel of [undefined, 'portable'] as const) {
  const form = kernel ?? 'default';

  testKernel(kernel)(`${form}: values that were replaced within the first memtable`, async () => {
    const { db, traces, leaving } = await opened(kernel);
    await db.put('key', leaving());
    await db.put('key', Buffer.from('stays'));
    await db.compactRange(drop);
    assert.equal(traces(), []);
    assert.equal(await db.iterator().all(), [['key', Buffer.from('stays')]]);
    await db.close();
  });

  testKernel(kernel)(`${form}: values that a compaction has kept for an iterator`, async () => {
    useTinyTables();
    const { db, folder, traces, leaving } = await opened(kernel);
    await fill(db, leaving);
    await db.compactRange();
    const iterator = db.iterator();
    await iterator.nextv(1);
    const staying = markedValue(newMark(), KiB, 'random');
    await fill(db, () => staying);
    await db.compactRange();
    await iterator.close();
    await db.compactRange(drop);
    assert.equal(traces(), []);
    await db.close();
    const again = await open<string, Buffer>(folder, { valueEncoding: 'buffer', kernel });
    assert.equal(await again.keys().all(), keys);
    assert.ok((await again.values().all()).every((value) => value.equals(staying)));
    assert.is((await again.health()).verdict, 'healthy');
    await again.close();
  });
}

const keysIn = (folder: string, name: string) => {
  return filesWith(folder, { marks: [Buffer.from(name)], blobs: [] });
};

/** Each leaves the deleted key in a file that a compaction of all keys does not rewrite. */
const keptKeys: Record<string, (folder: string, name: string) => Promise<void>> = {
  'a tombstone that a compaction has kept for an iterator': async (folder, name) => {
    useTinyTables();
    const db = await open<string, Buffer>(folder, { valueEncoding: 'buffer' });
    await fill(db, () => markedValue(newMark(), KiB, 'random'));
    await db.compactRange();
    const iterator = db.iterator();
    await iterator.nextv(1);
    await db.del(`key-0300${name}`);
    await db.compactRange();
    await db.close();
  },
  'tables whose order is not verified': async (folder, name) => {
    const db = await open(folder, { kernel: 'portable' });
    await db.put(name, '');
    await db.compactRange();
    await db.del(name);
    await db.close();
  },
  "LevelDB's own log of an earlier open": async (folder, name) => {
    const db = await open(folder, { kernel: 'portable' });
    await db.put(name, '');
    await db.compactRange({ prefix: name });
    await db.del(name);
    await db.close();
  },
};

for (const [where, leave] of Object.entries(keptKeys)) {
  testAddon(`a deleted key in ${where}`, async () => {
    const [folder, name] = [temporaryFolder(), newMark().toString('hex')];
    await leave(folder, name);
    assert.not.equal(keysIn(folder, name), []);
    const db = await open(folder);
    await db.compactRange(drop);
    assert.equal(keysIn(folder, name), []);
    await db.close();
  });
}

testAddon('the bounds of a compaction reach no file', async () => {
  const [{ db, folder, leaving }, name] = [await opened(), newMark().toString('hex')];
  await fill(db, leaving);
  await db.compactRange({ prefix: `key-0300${name}` });
  assert.equal(keysIn(folder, name), []);
  await db.close();
});

test('values that expired while the store was closed, and none with time left', async () => {
  const { db, folder, traces, leaving } = await opened();
  const count = 2 * sweepKeysMax + 1;
  const puts = (prefix: string, value: Buffer) => {
    return Array.from(
      { length: count },
      (_, at) => ({ type: 'put', key: prefix + at, value }) as const,
    );
  };
  const dayMs = 86_400_000;
  await db.batch(puts('stays', Buffer.from('1')), { ttlMs: 3 * dayMs });
  await db.batch(puts('leaves', leaving(32)), { ttlMs: dayMs });
  await db.close();
  const clock = { offsetMs: 2 * dayMs };
  await withClock(clock, async () => {
    await db.open();
    await db.compactRange(drop);
    assert.equal([...traces(), ...keysIn(folder, 'leaves')], []);
    assert.is((await db.keys().all()).length, count);
    await db.close();
    clock.offsetMs = 4 * dayMs;
    await db.open();
    await db.compactRange(drop);
    assert.equal(keysIn(folder, 'stays'), []);
    await db.close();
  });
});

test('an iterator that holds replaced tables is reported', async () => {
  const { db, traces, leaving } = await opened();
  await fill(db, leaving);
  await db.compactRange();
  await db.clear({ lt: 'key-0300' });
  const iterator = db.iterator();
  await iterator.nextv(1);
  await db.clear();
  assert.equal(await causesOf(db), [{ cause: 'reader' }]);
  assert.is((await iterator.all()).length, 299);
  await db.compactRange(drop);
  assert.equal(traces(), []);
  await db.close();
});

test('a device that is away is reported, and is erased after its return', async () => {
  const { db, folder, traces, leaving } = await opened();
  await db.put('leaves', leaving(300 * KiB));
  await db.close();
  renameSync(`${folder}/device-1`, `${folder}/unmounted`);
  await db.open();
  await db.del('leaves');
  assert.equal(await causesOf(db), [{ cause: 'device' }]);
  await db.close();
  renameSync(`${folder}/unmounted`, `${folder}/device-1`);
  await db.open();
  await db.compactRange(drop);
  assert.equal(traces(), []);
  await db.close();
});

const departures: Record<string, (db: Themis<string, Buffer>) => Promise<unknown>> = {
  replaced: (db) => db.replaceDevice(1, temporaryFolder()),
  removed: async (db) => {
    await db.addDevice(temporaryFolder());
    await db.removeDevice(1);
  },
};

for (const [how, depart] of Object.entries(departures)) {
  test(`the folder of a ${how} device is reported until it is deleted`, async () => {
    const { db, folder, traces, leaving } = await opened();
    const staying = markedValue(newMark(), 300 * KiB, 'random');
    await db.put('stays', staying);
    await db.put('leaves', leaving(300 * KiB));
    await depart(db);
    await db.del('leaves');
    const failure = await db.compactRange(drop).catch((error) => error);
    assert.equal(failure?.hints.heldBy, [{ cause: 'device' }]);
    assert.match(failure.message, '/device-1 is no device of the store');
    await db.close();
    mkdirSync(`${folder}/old`);
    renameSync(`${folder}/device-1`, `${folder}/old/drive`);
    rmSync(`${folder}/old/drive/${identityName}`);
    await db.open();
    assert.equal(await causesOf(db), [{ cause: 'device' }], 'also moved, and without identity');
    assert.ok((await db.repair()).success);
    rmSync(`${folder}/old`, { recursive: true });
    await db.compactRange(drop);
    assert.equal(traces(), []);
    assert.ok((await db.get('stays'))?.equals(staying));
    await db.close();
  });
}

test('a link to a current device, or to another store, is no former device', async () => {
  const [{ db, folder, leaving }, other] = [await opened(), await opened()];
  for (const store of [db, other.db]) await store.put('stays', leaving(300 * KiB));
  await other.db.close();
  symlinkSync(`${folder}/device-1`, `${folder}/link`, 'junction');
  symlinkSync(other.folder, `${folder}/other`, 'junction');
  assert.is(await causesOf(db), undefined);
  await db.close();
});

test("a former device in a node's folder is reported", async () => {
  const folder = temporaryFolder();
  const db = await open<string, Buffer>(folder, { valueEncoding: 'buffer', replicas: 1 });
  await db.put('leaves', markedValue(newMark(), 2048 * KiB, 'random'));
  await db.close();
  renameSync(`${folder}/node-1/device-0`, `${folder}/node-1/device-0.old`);
  await db.open();
  // Only after the move: a deletion frees the volume in the background, which leaves no trace.
  await db.del('leaves');
  const failure = await db.compactRange(drop).catch((error) => error);
  assert.equal(failure?.hints.heldBy, [{ cause: 'device', node: 1 }]);
  assert.match(failure.message, '/device-0.old is no device of the store');
  await db.close();
});

test.run();
