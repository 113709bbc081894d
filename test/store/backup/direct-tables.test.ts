/** Copies that write their tables directly: all kinds of entries, resumptions, and wrong bytes. */
import * as fs from 'node:fs';
import * as path from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, restore, storeOf, type Themis } from '../../../src/api/database/index.ts';
import { backupPorts, openAnyStore } from '../../../src/api/database/open-any-store.ts';
import { codeOf, KiB, MiB, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { loadKernel } from '../../../src/runtime/kernel/index.ts';
import { earliestExpiries } from '../../../src/storage/state/apply/expiry-list.ts';
import { blobEntries, expiringStateFormat } from '../../../src/storage/state/index.ts';
import { guardedStore } from '../../../src/storage/state/kv/damaged-ranges.ts';
import type { KeyValueStore } from '../../../src/storage/state/kv/key-value-store.ts';
import { openLevelStore } from '../../../src/storage/state/kv/key-value-store-leveldb.ts';
import { readMeta } from '../../../src/storage/state/kv/state-meta.ts';
import { checkEntries } from '../../../src/store/backup/checked-entries.ts';
import { type BackupPorts, type BackupProgress, backUp } from '../../../src/store/backup/index.ts';
import { dataRange } from '../../../src/store/backup/restore-source.ts';
import { testAddon } from '../../fixtures/addon.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { useRealTables, useTinyTables } from '../../fixtures/tiny-tables.ts';

const { kernel } = loadKernel({});
const root = temporaryFolder();
const hex = { keyEncoding: 'hex' } as const;
const laterMs = Date.now() + 3_600_000;
const largeBytes = 80 * KiB;
let folders = 0;

test.before(() => useTinyTables({ writeBufferBytes: MiB, fileBytes: 32 * KiB }));
test.after(useRealTables);

function folder(): string {
  return path.join(root, `f${folders++}`);
}

function entriesOf(db: Themis) {
  const options = { ...hex, expiries: true };
  return db.iterator(options).all() as Promise<unknown> as Promise<[string, string, number?][]>;
}

async function inState<T>(location: string, work: (state: KeyValueStore) => Promise<T>) {
  const state = await openLevelStore(path.join(location, 'state'));
  return work(state).finally(() => state.close());
}

/** Also compares the lists of expiries and of blobs, which no read shows. */
async function assertCopy(location: string, original: Themis): Promise<void> {
  const expected = await entriesOf(original);
  const copy = await open(location, { readOnly: true });
  const found = await entriesOf(copy).finally(() => copy.close());
  assert.ok(JSON.stringify(found) === JSON.stringify(expected), `${location} has other entries`);
  await inState(location, async (state) => {
    const expiries = await earliestExpiries(state, 10_000);
    const listed = expiries.map(
      (one) => `${Buffer.from(one.key).toString('hex')} ${one.expiresMs}`,
    );
    const expiring = expected.filter(([, , expiresMs]) => expiresMs !== undefined);
    for (const [key, , expiresMs] of expiring) assert.ok(listed.includes(`${key} ${expiresMs}`));
    if (expiring.length > 0) assert.is((await readMeta(state, kernel)).format, expiringStateFormat);
    const blobs = new Set<string>();
    for await (const { key } of blobEntries(state, kernel, 0)) blobs.add(key.toString('hex'));
    const large = expected.filter(([, value]) => value.length === largeBytes);
    assert.equal(
      [...blobs].sort(),
      large.map(([key]) => key),
    );
  });
}

/** Every second entry has a TTL. */
async function filled(count: number): Promise<Themis> {
  const db = await open(folder());
  const writes = Array.from({ length: count }, (_, i) => {
    return db.put(`k${i}`, `value ${i}`.padEnd(KiB), i % 2 === 0 ? {} : { expiresMs: laterMs + i });
  });
  await Promise.all(writes);
  return db;
}

function backUpWith(ports: Partial<BackupPorts>, db: Themis, target: string) {
  const source = { store: storeOf(db), location: db.location };
  return backUp({ ...backupPorts(), ...ports }, source, { folder: target, options: {} }, {});
}

/** Shows each chunk to `onChunk` on its way to the tables. */
function tapped(onChunk: (entries: Buffer) => void): Pick<BackupPorts, 'openStore'> {
  return {
    openStore: async (...given) => {
      const store = await openAnyStore(...given);
      const files = must(store.files, 'a plain store');
      const directTables = files.directTables.bind(files);
      files.directTables = async () => {
        const tables = must(await directTables(), 'the addon');
        const load = (entries: Uint8Array, isLast: boolean) => {
          const own = Buffer.from(entries);
          onChunk(own);
          return tables.load(own, isLast);
        };
        return { ...tables, load };
      };
      return store;
    },
  };
}

test('each kind of entry replaces each other kind in the next backup', async () => {
  const db = await open(folder(), hex);
  const kinds: ((key: string, text: string) => Promise<unknown>)[] = [
    (key) => db.del(key),
    (key) => db.put(key, ''),
    (key, text) => db.put(key, text),
    (key, text) => db.put(key, 'same', { expiresMs: laterMs + text.length }),
    (key, text) => db.put(key, text.padEnd(largeBytes)),
  ];
  // The state escapes keys that begin with FE or FF.
  const starts = ['00', '61', 'fe', 'ff', 'ff'.repeat(15)];
  const [backup, restored] = [folder(), folder()];
  // Without these, the update would outgrow the backup, and a fresh copy would replace it.
  for (let i = 10; i < 74; i++) await db.put(`70${i}`, 'unchanged'.padEnd(largeBytes));
  for (const round of ['first', 'second']) {
    for (const [i, first] of kinds.entries()) {
      for (const [j, second] of kinds.entries()) {
        const write = round === 'first' ? first : second;
        await write(`${starts[(i + j) % starts.length]}${i}${j}`, round);
      }
    }
    await db.backup(backup);
  }
  await restore(backup, restored);
  await assertCopy(restored, db);
  await assertCopy(backup, db);
  await db.close();
});

test('a restore that is aborted in each phase is no store, and goes on', async () => {
  const count = 3_000;
  const db = await filled(count);
  const [backup, restored] = [folder(), folder()];
  await db.backup(backup);
  const stops = [
    ['check', 1],
    ['copy', 500],
    ['copy', 2_000],
    ['verify', 1],
  ] as const;
  for (const [phase, entries] of stops) {
    const stop = new AbortController();
    const onProgress = (progress: BackupProgress) => {
      assert.not(stop.signal.aborted, 'no step follows the signal');
      if (progress.phase === phase && progress.entries >= entries) stop.abort();
    };
    const aborted = restore(backup, restored, { onProgress, signal: stop.signal });
    assert.is(await aborted.catch(codeOf), 'THEMIS_ABORTED');
    if (phase === 'check') assert.not(fs.existsSync(`${restored}.themis-new`));
    else assert.is(await open(restored).catch(codeOf), 'THEMIS_RESTORE_UNFINISHED');
  }
  const ends = new Map<string, number[]>();
  const report = await restore(backup, restored, {
    onProgress: ({ phase, entries, bytes }) => ends.set(phase, [entries, bytes]),
  });
  const all = [count, report.bytes];
  assert.equal(Object.fromEntries(ends), { check: all, copy: all, verify: all });
  assert.is(report.written, 0);
  await assertCopy(restored, db);
  await db.close();
});

testAddon('a check counts each entry once, at whichever step its state breaks', async () => {
  const count = 6_000;
  const db = await filled(count);
  const store = storeOf(db);
  const real = must(await store.files?.directTables(), 'the addon');
  assert.match(Buffer.from(await real.middleKey()).toString(), /^k\d+$/);
  for (let broken = 1, steps = 1; broken <= steps + 1; broken++) {
    let entries = 0;
    steps = 0;
    const checkRecords: typeof real.checkRecords = async (...step) => {
      if (++steps === broken) throw new ThemisError('THEMIS_STATE_CORRUPT', 'A block is damaged.');
      return real.checkRecords(...step);
    };
    const add = async (size: { readonly entries: number }) => {
      entries += size.entries;
    };
    const tables = { ...real, checkRecords };
    await checkEntries(
      { tables, range: dataRange, iterate: (range) => store.iterate(range), nowMs: 0 },
      { onChecked: add, onPage: (_, size) => add(size) },
    );
    assert.is(entries, count, `broken at step ${broken}`);
  }
  await db.close();
});

testAddon('a restored store is rebuilt whole or not at all', async () => {
  const db = await filled(100);
  const [backup, restored] = [folder(), folder()];
  await db.backup(backup);
  await restore(backup, restored);
  fs.rmSync(path.join(restored, 'state'), { recursive: true });
  await (await open(restored)).close();
  await assertCopy(restored, db);
  for (const name of ['state', 'snapshots'])
    fs.rmSync(path.join(restored, name), { recursive: true });
  assert.match(`${await open(restored).catch(codeOf)}`, /^THEMIS_(LOG|SNAPSHOT)_CORRUPT$/);
  await db.close();
});

testAddon('all small values go to the tables, and no deleted one', async () => {
  const db = await filled(100);
  const random = seededRandom(1).stream('secret');
  // It does not compress.
  const secret = Array.from({ length: 16 }, () => random.below(36).toString(36)).join('');
  await db.put('secret', secret);
  const snapshot = db.snapshot();
  await db.del('secret');
  const backup = folder();
  let loadedBytes = 0;
  const ports = tapped((entries) => {
    loadedBytes += entries.length;
  });
  await backUpWith(ports, db, backup);
  assert.ok(loadedBytes > 99 * KiB);
  for (const name of fs.readdirSync(backup, { recursive: true })) {
    const file = path.join(backup, String(name));
    assert.not(fs.statSync(file).isFile() && fs.readFileSync(file).includes(secret), file);
  }
  await snapshot.close();
  await db.close();
});

testAddon('a byte that changes on its way to a table fails the copy', async () => {
  const db = await filled(4);
  const offsets: Record<string, (entries: Buffer) => number> = {
    key: (entries) => entries.indexOf('k3') + 1,
    expiry: (entries) => entries.indexOf('value 3') - 4,
    value: (entries) => entries.length - 1,
  };
  for (const [part, offsetIn] of Object.entries(offsets)) {
    const backup = folder();
    const ports = tapped((entries) => {
      const at = offsetIn(entries);
      entries.writeUInt8(entries.readUInt8(at) ^ 4, at);
    });
    assert.is(await backUpWith(ports, db, backup).catch(codeOf), 'THEMIS_STATE_CORRUPT', part);
    assert.not(fs.existsSync(backup));
  }
  await db.close();
});

testAddon('tables leave the space that the states on their disk need', async () => {
  const db = await filled(4);
  const real = backupPorts().fileSystem;
  const fileSystem = { ...real, space: (at: string) => ({ ...real.space(at), freeBytes: MiB }) };
  assert.is(await backUpWith({ fileSystem }, db, folder()).catch(codeOf), 'THEMIS_DISK_FULL');
  await db.close();
});

testAddon('a source with a wrong record in a sound block is refused before any write', async () => {
  const db = await filled(4);
  const [backup, restored] = [folder(), folder()];
  await db.backup(backup);
  await db.close();
  fs.rmSync(path.join(backup, 'snapshots'), { recursive: true });
  fs.mkdirSync(path.join(backup, 'snapshots'));
  await inState(backup, async (state) => {
    const key = Buffer.from('k2');
    const salvaged = guardedStore(state, [
      { first: key, last: key, hidesOlder: false, newestVersion: 0 },
    ]);
    const checked = salvaged.tables?.checkRecords(key, Buffer.from('z'), 0);
    assert.is(await checked?.catch(codeOf), 'THEMIS_RANGE_DAMAGED');
    const batch = state.batch();
    batch.put(key, must(await state.get(Buffer.from('k0')), 'it was copied'));
    await state.write(batch, { sync: true });
  });
  assert.is(await restore(backup, restored).catch(codeOf), 'THEMIS_STATE_CORRUPT');
  assert.not(fs.existsSync(restored) || fs.existsSync(`${restored}.themis-new`));
});

test.run();
